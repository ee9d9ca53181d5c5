package line

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hinshun/vt10x"
	"golang.org/x/term"
	"pgregory.net/rapid"

	"kv/internal/test/must"
)

// patience is how long a test waits for what must happen.
const patience = 20 * time.Second

// device is what openDevice makes of the terminals that this system has.
type device struct {
	tty, out *os.File  // the side of the program
	keys     io.Writer // the side of the person
	shown    io.Reader // what the program has written to out
	close    func()
}

// terminal is a device with an Editor on it.
type terminal struct {
	device
	t      testing.TB
	screen vt10x.Terminal
	editor *Editor

	mu      sync.Mutex
	written bytes.Buffer // guarded by mu; what the editor has written
}

// opening is locked to open an Editor: readline has a global variable for the one function of a process that
// learns of a new width.
var opening sync.Mutex

func newTerminal(t testing.TB, columns, rows int, change ...func(*Config)) *terminal {
	t.Helper()
	x := &terminal{device: openDevice(t, columns, rows), t: t, screen: vt10x.New(vt10x.WithSize(columns, rows))}
	cfg := Config{
		In: x.tty, Out: x.out,
		Complete:   func(string) Completion { return Completion{} },
		Hint:       func(string) string { return "" },
		Unfinished: func(text string) bool { return strings.Count(text, "'")%2 == 1 },
	}
	for _, c := range change {
		c(&cfg)
	}
	opening.Lock()
	editor, err := Open(cfg)
	opening.Unlock()
	if err != nil {
		t.Fatal(err)
	}
	x.editor = editor
	x.editor.SetPrompt("> ")
	drawn := make(chan struct{})
	go func() {
		defer close(drawn)
		_, _ = io.Copy(x, x.shown) // ends when both sides are closed
	}()
	t.Cleanup(func() {
		_ = x.editor.Close()
		x.press("\n") // ends a read of the terminal that outlives the editor
		x.close()
		<-drawn
	})
	return x
}

// Write implements io.Writer for what the editor writes.
func (x *terminal) Write(p []byte) (int, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.written.Write(p)
	_, _ = x.screen.Write(p) // it fails if p ends within a character
	return len(p), nil
}

func (x *terminal) output() string {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.written.String()
}

func (x *terminal) press(keys string) {
	x.t.Helper()
	if _, err := io.WriteString(x.keys, keys); err != nil {
		x.t.Fatal(err)
	}
}

// wait waits until the screen shows text.
func (x *terminal) wait(text string) {
	x.t.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(time.Millisecond) {
		lines := strings.Split(x.screen.String(), "\n")
		for i := range lines {
			lines[i] = strings.TrimRight(lines[i], " \x00")
		}
		shown := strings.TrimRight(strings.Join(lines, "\n"), "\n")
		if strings.Contains(shown, text) {
			return
		}
		if time.Now().After(deadline) {
			x.t.Fatalf("no %q on the screen:\n%s", text, shown)
		}
	}
}

// read reads a text while keys are pressed.
func (x *terminal) read(keys string) (string, error) {
	x.t.Helper()
	defer time.AfterFunc(patience, func() { x.editor.Close() }).Stop() // if the keys do not end the line
	x.press(keys)
	return x.editor.Read("")
}

// start reads a text in the background. It returns once the terminal is in raw mode.
func (x *terminal) start() <-chan string {
	x.t.Helper()
	text := make(chan string, 1)
	go func() {
		got, err := x.editor.Read("")
		text <- fmt.Sprint(got, err)
	}()
	x.wait(">")
	return text
}

func (x *terminal) expect(keys, want string) {
	x.t.Helper()
	if got, err := x.read(keys); got != want || err != nil {
		x.t.Errorf("%q: got %q, %v, want %q", keys, got, err, want)
	}
}

func TestRead(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, 80, 24)
	for keys, want := range map[string]string{
		"one\r":                                          "one",
		"one two\x17X\r":                                 "one X",
		"one two\x01\x1b[1;5C\x17X\r":                    "X two",
		"a-b\x1b\x7fX\x19\r":                             "a-Xb",
		"one two\x1b[1;5D\x15\x19\x19\r":                 "one one two",
		"put größe x\x1bb\x1bb\x0b\x0b\x15\x19\r":        "put ",
		"größe x\x01\x1bdy\r":                            "y x",
		"ab\x1b[D\x1b[3~\x1b[3~c\r":                      "ac",
		"größer 🚀\x1b[D\x7f-\r":                          "größer-🚀",
		"a\x00\x14\x1a\x1c\x0fb\r":                       "ab", // Ctrl-Space and others do nothing
		"a\x1b[99;5X\x1b[[Ab\r":                          "ab", // unknown keys
		"a 'b\rc'\r":                                     "a 'b\nc'",
		"a\x1b\rb\x1b[A\x1b[Ac\x1b[B\x1b[Fd\r":           "ac\nbd",
		"a\x1b[200~b\r\nc\td\x03\x1b[31me\r\x1b[201~f\r": "ab\nc\tdef",
		"\x1b[200~a\r\x1b[201~\r":                        "a",
		"\x12x\x07a\r":                                   "a", // a search without history
		"a\tb\x1b[Zc\r":                                  "abc",
	} {
		x.expect(keys, want)
	}
	if runtime.GOOS == "windows" {
		x.expect("a\x1bqb\x19\r", "qba") // Esc clears the line, and Ctrl-Y brings the text back
	} else {
		x.expect("a\x1bqb\r", "aqb")
	}
	if got, err := x.read("a\x03"); got != "a" || !errors.Is(err, ErrInterrupted) {
		t.Errorf("Ctrl-C drops %q, %v", got, err)
	}
	for keys, want := range map[string]error{"\x12\x03": ErrInterrupted, "a\x7f\x04": io.EOF} {
		if got, err := x.read(keys); got != "" || !errors.Is(err, want) {
			t.Errorf("%q: %q, %v, want %v", keys, got, err, want)
		}
	}
}

// In tmux \b at the left edge goes up a row.
func TestPromptAsWideAsTheTerminal(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, 20, 10)
	x.editor.SetPrompt(strings.Repeat("p", 19) + ">")
	x.expect("one two"+strings.Repeat("\x1b[D", 7)+"X"+strings.Repeat("abc", 20)+"\x1b[D\x7f\r", "X"+strings.Repeat("abc", 19)+"acone two")
	if strings.Contains(x.output(), "\b") {
		t.Errorf("the cursor is moved with \\b: %q", x.output())
	}
}

func TestPromptAndOutputWhileTyping(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, 80, 24)
	result := x.start()
	x.press("put\x1b[D")
	x.wait("> put")
	x.editor.SetPrompt("n2> ")
	x.wait("n2> put")
	x.editor.Above("n1 was killed")
	x.wait("n1 was killed\nn2> put")
	x.press("X\r")
	if got := <-result; got != "puXt<nil>" {
		t.Errorf("got %s", got)
	}
}

func TestCompletion(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, 80, 24, func(c *Config) {
		c.Complete = func(text string) (found Completion) {
			for _, word := range []string{"members", "get", "get-all", "größe"} {
				if tail, ok := strings.CutPrefix(word, text); ok {
					found.Words, found.Tails = append(found.Words, word), append(found.Tails, tail+" ")
				}
			}
			return found
		}
	})
	for keys, want := range map[string]string{
		"m\t\r":                 "members ",
		"ge\t\r":                "get",      // what all candidates have in common
		"g\t\t\t\r\r":           "get-all ", // Enter closes the menu, and then ends the line
		"g\t\t\x1b[Z\r\r":       "größe ",
		"g\t\t\x1b[C\x1b[D\r\r": "get ",
		"g\t\t\x07\r":           "g", // Ctrl-G closes the menu
		"g\tr\t\r":              "größe ",
		"x\t\r":                 "x",
	} {
		x.expect(keys, want)
	}
	result := x.start()
	x.press("g\t")
	x.wait("> g\nget      get-all  größe")
	x.press("e")
	x.wait("> ge\nget      get-all")
	x.press("\r")
	<-result
}

func TestHistory(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, 80, 24)
	for _, text := range []string{"put a 1", "get a", "put b '2\n3'", "get b"} {
		x.editor.Remember(text)
	}
	for keys, want := range map[string]string{
		"\x1b[A\r":                   "get b",
		"\x1b[A\x1b[A\x1b[A\x1b[A\r": "get a",
		"put\x1b[A\x1b[A\x1b[A\r":    "put a 1", // entries that begin with the text
		"put\x1b[A\x1b[B\x1b[B\r":    "put",
		"pu\x1b[C\r":                 "put a 1", // the suggestion
		"get\x05\r":                  "get b",
		"\x12ET\r":                   "get b",
		"\x12get\x12\r":              "get a",
		"\x12get\x12\x13\x13\r":      "get b", // the first Ctrl-S only turns the search around
		"\x12getx\x7f\x12\r":         "get a",
		"x\x12get\x07\r":             "x",
	} {
		x.expect(keys, want)
	}
	x.press("pu\x1b[A\ryes\t\r")
	if _, err := x.editor.Read("Kill n1? "); err != nil {
		t.Error(err)
	}
	x.wait("Kill n1? pu") // without a suggestion, and Up does nothing
	x.expect("", "yes")
}

// No t.Parallel: it sets EDITOR.
func TestExternalEditor(t *testing.T) {
	x := newTerminal(t, 80, 24)
	t.Setenv("VISUAL", "")
	t.Setenv("EDITOR", editorFromAToB)
	x.expect("put a\x18\x05!\r", "put b!")
	if edited, err := x.editor.Edit("", []byte("a\n")); string(edited) != "b\n" || err != nil {
		t.Errorf("got %q, %v", edited, err)
	}
	t.Setenv("EDITOR", editorThatFails)
	x.expect("put a\x18\x05\r", "put a")
	x.wait("editor " + editorThatFails + ": exit status 3; set $EDITOR to use another one\n> put a")
}

// No t.Parallel: it sets EDITOR.
func TestEditorThatSavesAndFails(t *testing.T) {
	x := newTerminal(t, 80, 24)
	t.Setenv("VISUAL", editorThatSavesAndFails(t))
	if edited, err := x.editor.Edit("", []byte("a")); string(edited) != "b" || err == nil {
		t.Errorf("got %q, %v", edited, err)
	}
	x.expect("a\x18\x05\r", "b")
}

// Others may draw at any time. Run it with -race.
func TestConcurrentOutput(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, 80, 24)
	done := make(chan struct{})
	var all sync.WaitGroup
	for range 2 {
		all.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-done:
					return
				default:
					x.editor.SetPrompt(fmt.Sprint(i, "> "))
					x.editor.Above("news")
				}
			}
		})
	}
	for i := range 50 {
		x.expect(fmt.Sprintf("a\tb\x12x\x07%d\r", i), fmt.Sprint("ab", i))
	}
	close(done)
	all.Wait()
}

// A program that runs between two lines gets the keys.
func TestKeysBetweenLinesAreLeftAlone(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, 80, 24)
	x.expect("a\x1a\x07'\r'\x04\r", "a'\n'")
	x.press("for the program\n")
	got := make([]byte, 100)
	if n, err := x.tty.Read(got); err != nil || string(got[:n]) != "for the program\n" {
		t.Errorf("the program reads %q, %v", got[:n], err)
	}
}

// A terminal without bracketed paste sends pasted text as keys. It is not drawn for each of them.
func TestLongInputIsDrawnOnce(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, 80, 24)
	text := strings.Repeat("0123456789", 800)
	result := x.start()
	x.press(text + "\r")
	if got := <-result; got != text+"<nil>" {
		t.Errorf("got %d characters", len(got))
	}
	if n := len(x.output()); n > 100*len(text) {
		t.Errorf("%d bytes are drawn for %d characters", n, len(text))
	}
}

func TestTextHigherThanTheTerminal(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, 40, 10)
	var rows []string
	for i := range 60 {
		rows = append(rows, fmt.Sprintf("put k%d %d", i, i))
	}
	text := strings.Join(rows, "\n")
	result := x.start()
	x.press("\x1b[200~" + text + "\x1b[201~" + strings.Repeat("\x1b[A", 59))
	x.wait("> put k0 0\n...> put k1 1")
	x.press("0" + strings.Repeat("\x1b[B", 30))
	x.wait("...> put k30 30")
	x.press("\r")
	if got := <-result; got != strings.Replace(text, "k0 0", "k0 00", 1)+"<nil>" {
		t.Errorf("got %q", got)
	}
	x.wait("...> put k59 59")
}

func TestCloseRestoresTheTerminal(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, 80, 24)
	state := func() *term.State {
		s, err := term.GetState(int(x.tty.Fd()))
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	before := state()
	result := x.start()
	x.press("half a line")
	x.wait("> half a line")
	if reflect.DeepEqual(state(), before) {
		t.Error("the terminal is not in raw mode")
	}
	for range 2 {
		if err := x.editor.Close(); err != nil {
			t.Error(err)
		}
	}
	if got := <-result; got != "EOF" {
		t.Errorf("Read returns %s", got)
	}
	if _, err := x.editor.Read(""); err != io.EOF {
		t.Errorf("a second Read returns %v", err)
	}
	if !reflect.DeepEqual(state(), before) {
		t.Error("the terminal is not restored")
	}
}

// No t.Parallel: it sets TERM.
func TestDumbTerminal(t *testing.T) {
	t.Setenv("TERM", "dumb")
	x := newTerminal(t, 80, 24, func(c *Config) { c.HistoryFile = filepath.Join(t.TempDir(), "history") })
	x.editor.Above("news")
	x.expect("put a 'b\nc'\n", "put a 'b\nc'")
	x.editor.Remember("put a 1")
	x.editor.SetPrompt("next> ")
	x.expect("put\n", "put")
	x.press("y\n")
	if got, err := x.editor.Read("sure? "); got != "y" || err != nil {
		t.Errorf("answer %q, %v", got, err)
	}
	if _, err := x.read("\x04"); err != io.EOF {
		t.Errorf("Ctrl-D: %v", err)
	}
	x.wait("news\n> ...> next> sure? next>")
	if strings.ContainsAny(x.output(), "\x1b\b") {
		t.Errorf("it writes escape sequences: %q", x.output())
	}
}

// Readline panics if the typed part of a word is wider, by its own count, than it has characters.
func TestMenuForWordWithTab(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, 30, 8, func(c *Config) {
		c.Complete = func(string) Completion {
			return Completion{Words: []string{"a\tbx", "a\tby"}, Tails: []string{"x", "y"}}
		}
	})
	if _, typed := (callbacks{x.editor}).Do([]rune("a\tb"), 3); typed != 0 {
		t.Errorf("the menu shows %d typed characters, among them the tab", typed)
	}
}

// Whatever is pressed, the editor goes on. Readline panics after some keys in a menu or a search.
func TestAnyKeys(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, 30, 8, func(c *Config) {
		c.Complete = func(text string) (found Completion) {
			word := text[strings.LastIndexAny(text, " \n")+1:]
			for i := range len(text) % 40 {
				tail := strings.Repeat(string([]rune("abcdefgh日🚀é\u0301")[i%12]), i*i%50)
				found.Words, found.Tails = append(found.Words, word+tail), append(found.Tails, tail+" ")
				if len(text)%3 == 0 {
					found.Help = append(found.Help, text)
				}
			}
			return found
		}
		c.Color, c.Unknown = true, func(text string) (from, to int) { return 0, max(0, strings.Index(text, " ")) }
	})
	for _, text := range []string{"get a", "put 'b\n1'", "größe 🚀", "日本語日本語", "get b"} {
		x.editor.Remember(text)
	}
	keys := strings.Split("a|b|日|🚀|\u0301|'| |\t|\t|\t|\t|\r|\x01|\x02|\x04|\x05|\x06|\x07|\x08|\x0b|\x0c|\x0e|\x10|\x12|\x12|\x13|\x15|\x17|\x19|\x7f|"+
		"\x1b[A|\x1b[B|\x1b[C|\x1b[D|\x1b[H|\x1b[Z|\x1b[3~|\x1bb|\x1bf|\x1bd|\x1b\r|longer text|\x1b[200~c\rd\x1b[201~", "|")
	rapid.Check(t, func(t *rapid.T) {
		pressed := strings.Join(rapid.SliceOfN(rapid.SampledFrom(keys), 0, 40).Draw(t, "keys"), "")
		x.press("a" + pressed + "\x03") // Ctrl-C ends the last line
		for {
			if _, err := x.editor.Read(""); err == ErrInterrupted {
				return
			}
		}
	})
}

func TestNoteOfCompletion(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, 80, 24, func(c *Config) {
		c.Complete = func(text string) Completion {
			found := Completion{Words: []string{text + "a", text + "b"}, Tails: []string{"a", "b"}}
			if text == "k" {
				found.Note = "There are more."
			}
			return found
		}
	})
	result := x.start()
	x.press("k\t")
	x.wait("> k\nThere are more.\nka kb")
	x.press("x")
	x.wait("> kx\nkxa kxb")
	x.press("\x07\r")
	<-result
}

func TestMenuWithHelp(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, 30, 5, func(c *Config) {
		c.Complete = func(text string) (found Completion) {
			for _, word := range []string{"get", "go", "grant", "grep", "group"} {
				if tail, ok := strings.CutPrefix(word, text); ok {
					found.Words, found.Tails = append(found.Words, word), append(found.Tails, tail+" ")
					found.Help = append(found.Help, "Explain the command "+word+".")
				}
			}
			return found
		}
	})
	const help, place = "Explain the command …\n", " of 5. Type a letter, …"
	result := x.start()
	x.press("g\t")
	x.wait("> g\nget    " + help + "go     " + help + "grant  " + help + "1 to 3" + place)
	x.press("\t\x1b[A")
	x.wait("> g\ngrant  " + help + "grep   " + help + "group  " + help + "3 to 5" + place)
	x.press("\r\r")
	<-result
	x.expect("gr\t\t\x1b[B\r\r", "grep ")
	if strings.Contains(x.output(), readlineSelection) {
		t.Error("the selection has a color")
	}
}

func TestColorOfUnknownCommand(t *testing.T) {
	t.Parallel()
	for _, color := range []bool{true, false} {
		t.Run(fmt.Sprint(color), func(t *testing.T) {
			x := newTerminal(t, 30, 5, func(c *Config) {
				c.Color = color
				c.Unknown = func(text string) (from, to int) { return 0, max(0, strings.Index(text, " ")) }
			})
			result := x.start()
			x.press("gte a\x01\x06") // the cursor stands within the word
			x.wait("> gte a")
			x.press("\r")
			<-result
			// Read has returned, but its output may still be on the way. The editor writes pasteOff last.
			must.Eventually(t, "the end of the output", func() bool { return strings.Contains(x.output(), pasteOff) })
			if red := strings.Contains(x.output(), "\x1b[31m"); red != color {
				t.Errorf("with Color %t, red is %t", color, red)
			}
		})
	}
}
