package script_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/shelltest/testfilter"
)

// table has commands that need no cluster.
func table() command.Table {
	failing := func(context.Context, *command.Env, []string) (any, error) { return nil, errors.New("it broke") }
	counter := 0
	return command.Table{{Title: "Test", Commands: []*command.Command{
		{Name: "fail", Help: "Fail.", Run: failing},
		{Name: "write", Help: "Write something.", Writes: true, Run: func(context.Context, *command.Env, []string) (any, error) { return "written", nil }},
		{Name: "count", Help: "Count the calls.", Run: func(context.Context, *command.Env, []string) (any, error) { counter++; return counter, nil }},
		{Name: "forever", Help: "Print a number, and wait.", Run: func(ctx context.Context, _ *command.Env, _ []string) (any, error) {
			return print.Live[int](func(yield func(int, error) bool) {
				if yield(1, nil) {
					<-ctx.Done()
					yield(0, ctx.Err())
				}
			}), nil
		}},
		{Name: "lines", Args: "[TEXT…]", Help: "Print words in lines.", Run: func(_ context.Context, _ *command.Env, args []string) (any, error) { return args, nil }},
	}}}
}

// newSession returns a session and what it prints.
func newSession(t *testing.T) (s *script.Session, out, errs *bytes.Buffer) {
	out, errs = new(bytes.Buffer), new(bytes.Buffer)
	s = script.New(&command.Env{Host: &command.Host{}}, table(), &print.Printer{Out: out, Format: print.Plain}, &print.Printer{Out: errs, Format: print.Plain})
	t.Cleanup(s.Close)
	return s, out, errs
}

func TestScripts(t *testing.T) {
	for name, c := range map[string]struct {
		files     map[string]string // main.kv is run
		args      []string
		keepGoing bool
		code      int
		out, errs string
	}{
		"arguments and variables": {files: map[string]string{"main.kv": "set x 1; echo $1 - \"$2\"; source sub/a.kv $2; echo $x", "sub/a.kv": "echo $1; set x 2; source b.kv", "sub/b.kv": "echo b $x"},
			args: []string{"one", "two words"}, out: "one - two words\ntwo words\nb 2\n2\n"},
		"a missing argument":                     {files: map[string]string{"main.kv": "echo a\necho $1"}, code: print.ExitUsage, out: "a\n", errs: "main.kv:2: error: $1 has no value: the script has 0 arguments\n"},
		"it stops at the first error":            {files: map[string]string{"main.kv": "echo a\nfail\necho b"}, code: print.ExitFailed, out: "a\n", errs: "main.kv:2: error: it broke\n"},
		"or it goes on":                          {files: map[string]string{"main.kv": "fail; foo\necho $?"}, keepGoing: true, code: print.ExitFailed, out: "2\n", errs: "main.kv:1: error: it broke\nmain.kv:1: error: unknown command \"foo\"; see `help`\n"},
		"an error in a sourced file":             {files: map[string]string{"main.kv": "source a.kv\necho b", "a.kv": "\nfail"}, code: print.ExitFailed, errs: "a.kv:2: error: it broke\n"},
		"a file that sources itself":             {files: map[string]string{"main.kv": "source a.kv", "a.kv": "source main.kv"}, code: print.ExitFailed, errs: "a.kv:1: error: \"main.kv\" sources itself\n"},
		"a missing file":                         {files: map[string]string{"main.kv": "source a.kv"}, code: print.ExitFailed, errs: "main.kv:1: error: a.kv: no such file or directory\n"},
		"exit ends it":                           {files: map[string]string{"main.kv": "echo a; exit; echo b"}, out: "a\n"},
		"exit in a sourced file":                 {files: map[string]string{"main.kv": "source a.kv; echo b", "a.kv": "fail; exit; echo a"}, keepGoing: true, code: print.ExitFailed, errs: "a.kv:1: error: it broke\n"},
		"an open quote":                          {files: map[string]string{"main.kv": "echo a\necho 'b"}, code: print.ExitUsage, out: "a\n", errs: "main.kv:2: error: this quote is not closed\n"},
		"a byte order mark and lines of Windows": {files: map[string]string{"main.kv": "\ufeffecho a \\\r\n  b\r\necho 'c\r\nd'\r\n"}, out: "a b\nc\nd\n"},
		"expectations":                           {files: map[string]string{"main.kv": "expect count == 3 within 5s\nexpect lines a a == a\nexpect lines \"a\\nb\" \"a\\nb\" == \"a\\nb\"\nexpect fail fails\nexpect lines 10 > 9\nexpect echo 300ms < 2s\nexpect echo 'a == b' == 'a == b'\nexpect echo abc matches '^a.c$'\nexpect foo fails with usage"}},
		"an expectation that is not met":         {files: map[string]string{"main.kv": "set w b; expect echo a == $w"}, code: print.ExitFailed, errs: "main.kv:1: expected echo a == $w\nmain.kv:1: found    a\n"},
		"again and again":                        {files: map[string]string{"main.kv": "every -n 2 1ms count; every -n 2 1ms fail"}, code: print.ExitFailed, out: "1\n2\nerror: it broke\n", errs: "main.kv:1: error: it broke\n"},
		"again with a wrong command":             {files: map[string]string{"main.kv": "every 1h foo"}, code: print.ExitUsage, errs: "main.kv:1: error: unknown command \"foo\"; see `help`\n"},
		"an invalid pattern":                     {files: map[string]string{"main.kv": "set p (; expect echo a matches $p within 1h"}, code: print.ExitUsage, errs: "main.kv:1: error: expect: invalid pattern: error parsing regexp: missing closing ): `(`\nmain.kv:1: usage: expect COMMAND…\n"},
		"a misspelled expectation":               {files: map[string]string{"main.kv": "expect ehco a != b within 1h"}, code: print.ExitUsage, errs: "main.kv:1: error: unknown command \"ehco\"; did you mean echo?\n"},
		"a value is never syntax":                {files: map[string]string{"main.kv": "set v '> f; fail'; echo $v; set w = echo $v; echo \"$w\""}, out: "> f; fail\n> f; fail\n"},
		"programs and files": {files: map[string]string{"main.kv": "set f out.txt; lines b a | sort > $f; " +
			"lines c >> $f; echo x | cat $f -; set n = lines a b | grep -c ^; echo $n; fail > $f; echo y"},
			keepGoing: true, code: print.ExitFailed, out: "a\nb\nc\nx\n2\ny\n", errs: "main.kv:1: error: it broke\n"},
		"the arguments of a script in a program": {files: map[string]string{"main.kv": "echo x > $1; echo \"$1\" | cat - \"$1\""}, args: []string{"a file"}, out: "a file\nx\n"},
		"an answer is what a script prints":      {files: map[string]string{"main.kv": "set x = source a.kv 1; echo \"[$x]\"; expect source a.kv 2 contains 2", "a.kv": "echo a; echo $1"}, out: "[a\n1]\n"},
		"bytes of a variable":                    {files: map[string]string{"main.kv": `set x "\x1b[1m\n\n"; set y = echo $x; echo "$x$y."`}, out: "\x1b[1m\n\n\x1b[1m\n\n.\n"},
		"a variable of another shell":            {files: map[string]string{"main.kv": "set x=5"}, code: print.ExitUsage, errs: "main.kv:1: error: set: \"x=5\" is not a variable name: use letters, digits and _, and begin with a letter\nmain.kv:1: usage: set [NAME] [VALUE|=COMMAND…]\n"},
		"a program that has read enough":         {files: map[string]string{"main.kv": "forever | head -1; lines a b | head -1"}, out: "1\na\n"},
		"a program that fails":                   {files: map[string]string{"main.kv": "echo a | grep b"}, code: print.ExitFailed, errs: "main.kv:1: error: the program that reads the answer: exit status 1\n"},
	} {
		t.Run(name, func(t *testing.T) {
			if runtime.GOOS == "windows" && strings.Contains(c.files["main.kv"], " | ") {
				t.Skip("the script is for sh; see TestPipesAndFilesOnWindows")
			}
			c.errs = strings.ReplaceAll(c.errs, "no such file or directory", syscall.ENOENT.Error())
			dir := t.TempDir()
			for file, text := range c.files {
				path := filepath.Join(dir, file)
				if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
					t.Fatal(err)
				}
			}
			t.Chdir(dir)
			s, out, errs := newSession(t)
			s.KeepGoing = c.keepGoing
			code := s.Play(t.Context(), strings.NewReader(c.files["main.kv"]), "main.kv", c.args)
			if code != c.code || out.String() != c.out || errs.String() != c.errs {
				t.Errorf("exit code %d, want %d\noutput %q\n  want %q\nerrors %q\n  want %q", code, c.code, out, c.out, errs, c.errs)
			}
		})
	}
}

// TestInterrupt: Ctrl-C ends a command, and all that would follow it.
func TestInterrupt(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]struct {
		code int
		out  string
	}{
		"expect echo a == b within 1h\necho c": {print.ExitFailed, ""},
		"forever; echo c":                      {print.ExitFailed, "1\n"},
		"forever":                              {print.ExitFailed, "1\n"},
		"forever | " + testfilter.Cat:          {print.ExitFailed, "1\n"},

		"lines a | " + testfilter.Cat + "; forever; echo c": {print.ExitFailed, "a\n1\n"},
	} {
		s, out, errs := newSession(t)
		ctx, cancel := context.WithCancel(t.Context())
		s.Out.Out = writer(func(b []byte) { // Ctrl-C is pressed once the command is running
			out.Write(b)
			if strings.Contains(string(b), "1") {
				cancel()
			}
		})
		if strings.HasPrefix(text, "expect") {
			time.AfterFunc(10*time.Millisecond, cancel)
		}
		code := s.Play(ctx, strings.NewReader(text), "", nil)
		if code != want.code || out.String() != want.out || strings.Contains(errs.String(), "program") {
			t.Errorf("%s: exit code %d, output %q, errors %q", text, code, out, errs)
		}
	}
}

type writer func([]byte)

func (w writer) Write(b []byte) (int, error) {
	w(b)
	return len(b), nil
}

// TestInterruptedInput: a script that waits for its next line ends with the program.
func TestInterruptedInput(t *testing.T) {
	t.Parallel()
	s, out, _ := newSession(t)
	in, lines := io.Pipe()
	defer lines.Close()
	ctx, cancel := context.WithCancel(t.Context())
	s.Out.Out = writer(func(b []byte) {
		out.Write(b)
		cancel()
	})
	go io.WriteString(lines, "echo a\n")
	if code := s.Play(ctx, in, "", nil); code != print.ExitFailed || out.String() != "a\n" {
		t.Errorf("exit code %d, output %q", code, out)
	}
}

// TestAnswerOfAWrite: a write has not failed only because its answer cannot be printed.
func TestAnswerOfAWrite(t *testing.T) {
	t.Parallel()
	s, _, errs := newSession(t)
	s.Out.Out = fullDisk{}
	if code, _ := s.Run(t.Context(), "write"); code != print.ExitUnknown || !strings.Contains(errs.String(), "disk full\nThe command was carried out.") {
		t.Errorf("exit code %d, errors %q", code, errs)
	}
	if w := s.Env.State.FailedWrite.Load(); w != nil {
		t.Errorf("%+v is no failed write", w)
	}
}

type fullDisk struct{}

func (fullDisk) Write([]byte) (int, error) { return 0, errors.New("disk full") }

// TestAskMeanwhile: any goroutine can ask while commands run, and what they print does not mix.
func TestAskMeanwhile(t *testing.T) {
	t.Parallel()
	s, out, errs := newSession(t)
	file := filepath.Join(t.TempDir(), "a.kv")
	text := "set $1 $1; echo $1\nexpect echo $1 | " + testfilter.Cat + " == $1"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	for _, name := range []string{"a", "b", "c"} {
		wg.Go(func() {
			for range 10 {
				if answer, err := s.Ask(t.Context(), "source '"+file+"' "+name); answer != name || err != nil {
					t.Errorf("%s: %v, %v", name, answer, err)
				}
			}
		})
	}
	for range 10 {
		if code, _ := s.Run(t.Context(), "source '"+file+"' d; set"); code != print.ExitOK {
			t.Errorf("exit code %d", code)
		}
	}
	wg.Wait()
	if t.Failed() || !strings.HasPrefix(out.String(), "d\n") || strings.Contains(out.String(), "\na\n") {
		t.Errorf("output %q, errors %q", out, errs)
	}
}
