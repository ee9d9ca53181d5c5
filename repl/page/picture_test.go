//go:build slow

package page_test

import (
	"bytes"
	"cmp"
	"flag"
	"image"
	"image/color"
	"image/gif"
	"image/png"
	"maps"
	"os"
	"slices"
	"testing"
	"time"
)

var picture = flag.String("picture", "", "write the moving picture of the README to this `file`; `make picture` does")

const maxPictureBytes = 1_500_000

// TestPicture films the real page for the README: the first write in slow motion, the death of the leader, and a write
// to the next one.
func TestPicture(t *testing.T) {
	if *picture == "" {
		t.Skip("`make picture` runs it")
	}
	w := openThree(t)
	var film []shot
	record := func(d time.Duration) {
		for end := time.Now().Add(d); time.Now().Before(end); {
			film = append(film, shot{w.Screenshot(), time.Now()})
		}
	}
	record(2 * time.Second)
	w.Click(button("#welcome", "Show me one write"))
	const sentence = `document.querySelector("#sentence").textContent`
	var said []string
	for end := time.Now().Add(time.Minute); !slices.Contains(said, "Every node has applied the write."); {
		if time.Now().After(end) {
			t.Fatalf("the write does not end: %q", slices.Compact(said))
		}
		record(100 * time.Millisecond)
		said = append(said, w.Eval[string](sentence))
	}
	if !slices.Contains(said, "Two of three have the write. It is committed.") {
		t.Fatalf("the film lacks the majority: %q", slices.Compact(said))
	}
	w.Wait(module("playback.js") + ".then(p => !p.latest().slow_motion)")
	record(2 * time.Second)
	for _, command := range []string{"kill n1", "put city Lima", "start n1"} {
		w.enter(command)
		record(4500 * time.Millisecond)
	}
	w.data("n1", "city = Lima")

	var file bytes.Buffer
	if err := gif.EncodeAll(&file, animate(t, film)); err != nil {
		t.Fatal(err)
	}
	t.Logf("%d frames, %d bytes", len(film), file.Len())
	if file.Len() > maxPictureBytes {
		t.Fatalf("the picture has more than %d bytes", maxPictureBytes)
	}
	if err := os.WriteFile(*picture, file.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}

// shot is a screenshot with its time.
type shot struct {
	png []byte
	at  time.Time
}

// pixels calls f for each pixel of a screenshot.
func (s shot) pixels(t *testing.T, f func(x, y int, c color.RGBA)) image.Rectangle {
	decoded, err := png.Decode(bytes.NewReader(s.png))
	if err != nil {
		t.Fatal(err)
	}
	pixels, bounds := decoded.(image.RGBA64Image), decoded.Bounds()
	for y := range bounds.Dy() {
		for x := range bounds.Dx() {
			c := pixels.RGBA64At(x, y)
			f(x, y, color.RGBA{uint8(c.R >> 8), uint8(c.G >> 8), uint8(c.B >> 8), 255})
		}
	}
	return bounds
}

// paletteOf returns the transparent color and the most frequent ones of a film. Of similar colors it takes only one, so
// that the many greys at the edges of letters leave room for the others.
func paletteOf(t *testing.T, film []shot) color.Palette {
	counts := make(map[color.RGBA]int)
	for i := 0; i < len(film); i += 10 {
		film[i].pixels(t, func(_, _ int, c color.RGBA) { counts[c]++ })
	}
	moreFrequent := func(a, b color.RGBA) int { return cmp.Compare(counts[b], counts[a]) }
	byFrequency := slices.SortedFunc(maps.Keys(counts), moreFrequent)
	palette, taken := color.Palette{color.RGBA{}}, make(map[[3]uint8]bool)
	for i, c := range byFrequency {
		cell := [3]uint8{c.R >> 4, c.G >> 4, c.B >> 4}
		if isArea := i < 16; len(palette) < 256 && (isArea || !taken[cell]) {
			palette, taken[cell] = append(palette, c), true
		}
	}
	return palette
}

// animate returns a film as a GIF. In each frame, the pixels that have not changed are transparent.
func animate(t *testing.T, film []shot) *gif.GIF {
	palette, indexes := paletteOf(t, film), make(map[color.RGBA]uint8)
	bounds := film[0].pixels(t, func(int, int, color.RGBA) {})
	shown, animation := image.NewPaletted(bounds, palette), new(gif.GIF)
	for i, s := range film {
		frame, changed := image.NewPaletted(bounds, palette), image.Rectangle{}
		s.pixels(t, func(x, y int, c color.RGBA) {
			index, ok := indexes[c]
			if !ok {
				index = uint8(1 + palette[1:].Index(c))
				indexes[c] = index
			}
			if shown.ColorIndexAt(x, y) != index {
				shown.SetColorIndex(x, y, index)
				frame.SetColorIndex(x, y, index)
				changed = changed.Union(image.Rect(x, y, x+1, y+1))
			}
		})
		lasts := 2 * time.Second // the end stays for a moment
		if i+1 < len(film) {
			lasts = film[i+1].at.Sub(s.at)
		}
		centiseconds := max(2, int(lasts/(10*time.Millisecond))) // browsers slow down shorter frames
		if changed.Empty() {
			animation.Delay[len(animation.Delay)-1] += centiseconds
			continue
		}
		animation.Image = append(animation.Image, frame.SubImage(changed).(*image.Paletted))
		animation.Delay = append(animation.Delay, centiseconds)
	}
	animation.Config = image.Config{ColorModel: palette, Width: bounds.Dx(), Height: bounds.Dy()}
	return animation
}
