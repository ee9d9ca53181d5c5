package print

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"
	"testing"
	"time"
)

type thing struct {
	Key   Bytes    `json:"key"`
	Note  string   `json:"note,omitempty" head:",omitempty"`
	Count int      `json:"count"`
	Took  Duration `json:"took_ms"`
}

type sentence struct{ text string }

func (s sentence) Text() string  { return s.text }
func (s sentence) Plain() string { return "plain " + s.text }

// sequence yields things, and then an error unless that is nil.
func sequence(err error, things ...thing) iter.Seq2[thing, error] {
	return func(yield func(thing, error) bool) {
		for _, t := range things {
			if !yield(t, nil) {
				return
			}
		}
		if err != nil {
			yield(thing{}, err)
		}
	}
}

func TestValue(t *testing.T) {
	t.Parallel()
	a, dash := thing{Key: Bytes("a"), Count: 1, Took: Duration(1500 * time.Microsecond)}, thing{Key: Bytes("-"), Note: "<&>\x1b[2J"}
	for name, c := range map[string]struct {
		answer             any
		table, plain, json string
	}{
		"nothing":     {nil, "", "", ""},
		"text":        {"a\x1b[2J\tb\n", "a\\x1b[2J\tb\n\n", "a\\x1b[2J\tb\n\n", `{"text":"a\u001b[2J\tb\n"}` + "\n"},
		"sentence":    {sentence{"done"}, "done\n", "plain done\n", "{}\n"},
		"a struct":    {dash, "key    -\nnote   <&>\\x1b[2J\ncount  0\n", "-\t'<&>\\x1b[2J'\t0\t0s\n", `{"key":"-","note":"<&>\u001b[2J","count":0,"took_ms":0}` + "\n"},
		"a list":      {[]thing{a, {}}, "KEY  COUNT  TOOK\na    1      1.5 ms\n-    0      -\n", "a\t-\t1\t1.5ms\n''\t-\t0\t0s\n", "[\n{\"key\":\"a\",\"count\":1,\"took_ms\":1.5},\n{\"key\":\"\",\"count\":0,\"took_ms\":0}\n]\n"},
		"no elements": {[]thing{}, "(none)\n", "", "[]\n"},
		"a sequence":  {sequence(nil, a), "KEY  COUNT  TOOK\na    1      1.5 ms\n", "a\t-\t1\t1.5ms\n", "[\n{\"key\":\"a\",\"count\":1,\"took_ms\":1.5}\n]\n"},
		"an error":    {sequence(errors.New("late"), a), "KEY  COUNT  TOOK\na    1      1.5 ms\nlate", "a\t-\t1\t1.5ms\nlate", "[\n{\"key\":\"a\",\"count\":1,\"took_ms\":1.5}late"},
		"live":        {Live[thing](sequence(nil, a, a)), "KEY  COUNT  TOOK\na    1      1.5 ms\na    1      1.5 ms\n", "a\t-\t1\t1.5ms\na\t-\t1\t1.5ms\n", strings.Repeat("{\"key\":\"a\",\"count\":1,\"took_ms\":1.5}\n", 2)},
		"raw bytes":   {Raw("\xff\n"), "\\xff\n\n", "\\xff\n\n", "\\xff\n\n"},
		"a stream":    {Stream(func(w io.Writer) error { _, err := w.Write([]byte("\xff\n")); return err }), "\\xff\n", "\\xff\n", "\\xff\n"},
	} {
		for format, want := range map[Format]string{Table: c.table, Plain: c.plain, JSON: c.json} {
			var out bytes.Buffer
			if err := (&Printer{Out: &out, Format: format, Terminal: true}).Value(c.answer, 0); err != nil {
				out.WriteString(err.Error())
			}
			if out.String() != want {
				t.Errorf("%s as %s:\n%q, want\n%q", name, format, out.String(), want)
			}
		}
	}
}

// TestWidth: a table fits the terminal, and nothing is cut where there is none.
func TestWidth(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("long ", 50)
	rows := make([]thing, measured+1)
	rows[0].Key, rows[measured].Note = Bytes(long), long
	rows[1].Note = "a"
	for _, width := range []int{0, 80, 40, 20, 1} {
		var out bytes.Buffer
		p := &Printer{Out: &out, Format: Table, Size: func() (int, int) { return width, 10 }}
		if err := p.Value(rows, 0); err != nil {
			t.Fatal(err)
		}
		if got := strings.Count(out.String(), long); width == 0 && got != 2 {
			t.Errorf("%d of 2 long cells are there", got)
		}
		for line := range strings.Lines(out.String()) {
			if line = strings.TrimSuffix(line, "\n"); width >= 40 && Width(line) > width && line != "'"+long+"'" { // a key stays whole
				t.Errorf("with %d columns: %q", width, line)
			}
		}
	}
}

// TestFrames: each frame replaces the one before, however many rows that took.
func TestFrames(t *testing.T) {
	frames := Frames(func(yield func(any, error) bool) {
		for _, text := range []string{"one", "a line of 25 characters..\nb", "", "1\n2\n3\n4\n5\n6"} {
			if !yield(text, nil) {
				return
			}
		}
	})
	up := func(rows int) string { return fmt.Sprintf("\x1b[%dA\r\x1b[J", rows) }
	for term, want := range map[string]string{
		"xterm": "one\n" + up(1) + "a line of 25 characters..\nb\n" + up(4) + "\n" + up(1) + "1\n2\n3\n4\n",
		"dumb":  "one\na line of 25 characters..\nb\n\n1\n2\n3\n4\n5\n6\n",
	} {
		t.Setenv("TERM", term)
		var out bytes.Buffer
		p := Printer{Out: &out, Format: Table, Terminal: true, Size: func() (int, int) { return 10, 5 }}
		if err := p.Value(frames, 0); err != nil || out.String() != want {
			t.Errorf("TERM=%s: %q, %v, want %q", term, out.String(), err, want)
		}
	}
}

// drawing is a Drawer.
type drawing string

func (d drawing) Draw(int) string { return string(d) }

// A command may put a name that somebody else has chosen into any text for a person.
func TestTextsForPeopleKeepOnlyColors(t *testing.T) {
	t.Parallel()
	const printable = "café 👩\u200d💻 \x1b[32mok\x1b[0m 1\u00a0ms\t"
	const text = printable + "\x1b]0;title\a\x1b[2J\r\u009b\u202e\xff"
	const want = printable + `\x1b]0;title\x07\x1b[2J\x0d\xc2\x9b\xe2\x80\xae\xff`
	for name, show := range map[string]func(*Printer) error{
		"line":     func(p *Printer) error { return p.Line(text) },
		"sentence": func(p *Printer) error { return p.Value(sentence{text}, 0) },
		"drawing":  func(p *Printer) error { return p.Value(drawing(text), 0) },
		"cell":     func(p *Printer) error { return p.Value([]struct{ S State }{{State{Word: text}}}, 0) },
		"question": func(p *Printer) error { return p.write(p.Question(text)) },
	} {
		var out strings.Builder
		err := show(&Printer{Out: &out, Format: Table, Terminal: true, Color: true})
		if err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("%s: got %q and %v, want %q", name, out.String(), err, want)
		}
	}
}
