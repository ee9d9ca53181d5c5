package line

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"kv/node/nodetest/testsched"
)

// Over a slow connection, the bytes of one key arrive one by one.
func TestKeyInParts(t *testing.T) {
	t.Parallel()
	for sent, want := range map[string]rune{
		"\x1b[D": keys["\x1b[D"], "\x1bOD": keys["\x1b[D"], "\x1b[1;5C": keyNextWord, "\x1bb": keyPreviousWord,
		"\x1b": cmp.Or(systemKeys["\x1b"], keys["\x1b"]), "ö": 'ö', pasteBegin + "a" + pasteDone: keyText,
	} {
		synctest.Test(t, func(t *testing.T) {
			in, person := io.Pipe()
			defer person.Close()
			go func() {
				for i := range len(sent) {
					time.Sleep(100 * time.Millisecond)
					_, _ = io.WriteString(person, sent[i:i+1])
				}
			}()
			got, _, err := bufio.NewReader(&keyReader{terminal: &bursts{in: bufio.NewReader(in)}}).ReadRune()
			if got != want || err != nil {
				t.Errorf("%q becomes %q, %v, want %q", sent, got, err, want)
			}
		})
	}
}

func TestInputThatIsLeftOut(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for name, c := range map[string]struct{ sent, warning, text string }{
		"control characters": {pasteBegin + "b\x1b[31m\x00c" + pasteDone, "Control characters were left out", "a bc"},
		"another encoding":   {"b\xfcc", "not UTF-8 was left out", "a bc"},
		"too large":          {pasteBegin + strings.Repeat("b", maxBurst+99) + pasteDone, "larger than 4 MiB", "a "},
	} {
		t.Run(name, func(t *testing.T) {
			if runtime.GOOS == "windows" && !utf8.ValidString(c.sent) {
				t.Skip("a console sends characters, and not bytes")
			}
			t.Parallel()
			x := newTerminal(t, 120, 24)
			text := x.start()
			x.press("a ")
			x.wait("> a")
			x.press(c.sent)
			x.wait(c.warning)
			// The keys of a burst that is too large are left out with it, so the Enter waits until the editor answers.
			for !strings.Contains(x.screen.String(), "!") {
				x.press("!")
				time.Sleep(2 * burstGap)
			}
			x.press("\r")
			if got := strings.ReplaceAll(<-text, "!", ""); got != c.text+"<nil>" {
				t.Errorf("got %.40q, want %q", got, c.text)
			}
		})
	}
}

func TestHintHasNoColor(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, 80, 24, func(c *Config) { c.Color, c.Hint = true, func(string) string { return " KEY" } })
	text := x.start()
	x.press("get")
	x.wait("> get KEY")
	x.press("\r")
	<-text
	if !strings.Contains(x.output(), "\x1b[2m KEY") {
		t.Errorf("the hint is not faint: %q", x.output())
	}
}

// No t.Parallel: it sets TERM.
func TestDumbTerminalLosesNothingInSilence(t *testing.T) {
	t.Setenv("TERM", "dumb")
	x := newTerminal(t, 120, 24)
	text := x.start()
	x.editor.Above("news")
	x.wait(">\nnews\n>")
	x.press("a\n")
	<-text
	if runtime.GOOS != "linux" { // other systems refuse the keys beyond the end of a row
		return
	}
	if got, err := x.read("put a " + strings.Repeat("b", 5000) + "\n"); !errors.Is(err, ErrInterrupted) {
		t.Errorf("a row that was cut: %d bytes, %v", len(got), err)
	}
	x.wait("cuts a row after 4095 bytes")
}

// The time for each byte should not grow with the size.
func BenchmarkPaste(b *testing.B) {
	for _, size := range []int{384 << 10, 1536 << 10, maxBurst - 100} {
		for _, bracketed := range []bool{true, false} {
			b.Run(fmt.Sprintf("%d KiB, bracketed %v", size>>10, bracketed), func(b *testing.B) {
				text := strings.Repeat("x", size)
				sent := text + "\r"
				if bracketed {
					sent = pasteBegin + text + pasteDone + "\r"
				}
				x := newTerminal(b, 80, 24)
				b.SetBytes(int64(size))
				for b.Loop() {
					got := x.start()
					for !x.isTyping() {
						time.Sleep(time.Millisecond)
					}
					x.press(sent)
					if len(<-got) < size {
						b.Fatal("the paste is incomplete")
					}
				}
			})
		}
	}
}

func (x *terminal) isTyping() bool {
	x.editor.mu.Lock()
	defer x.editor.mu.Unlock()
	return x.editor.typing
}
