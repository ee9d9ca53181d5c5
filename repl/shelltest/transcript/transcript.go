// Package transcript tests commands by their output. A transcript is a file of typed lines, each with the output that
// follows it. It is played on a real playground.
//
//	> put color red
//	OK  revision 2
//	> get color -o json
//	{"key":"color","value":"red","revision":2,"version":1}
//
// `go test -tags slow ./repl/builtin/keys -rewrite` accepts what the commands of that package print now.
package transcript

import (
	"bytes"
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground"

	"kv/repl/check"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/shelltest/testfilter"
	"kv/repl/syntax"
)

func init() {
	testsched.UseMemoryDir()
	testsched.SkipSyncs()
	testsched.CollectLess()
}

var rewrite = flag.Bool("rewrite", false, "accept the output of the transcripts")

// Run plays each file of testdata/*.txt on a playground of its own. It has one node, or as many as a first line such
// as `# 3 nodes` says. It runs in virtual time, unless the first line is `# real time: REASON`. The variable $dir is an
// empty directory. If the first line ends with ", on Unix", Windows skips the file.
func Run(t *testing.T, table command.Table) {
	forEachFile(t, func(t *testing.T, file, want string) {
		head, nodes, run := headOf(want), 1, testsched.Virtual
		if onWindows && strings.HasSuffix(head, ", on Unix\n") {
			t.Skip(strings.TrimSpace(head))
		}
		_, _ = fmt.Sscanf(head, "# %d nodes", &nodes) // any other head leaves one
		if strings.HasPrefix(head, "# real time: ") {
			run = func(t *testing.T, test func(*testing.T)) { test(t) }
		}
		run(t, func(t *testing.T) {
			got := play(t, Start(t, table, nodes), want)
			if !*rewrite {
				compare(t, file, got, want)
			} else if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
				t.Fatal(err)
			}
		})
	})
}

// forEachFile runs a parallel test with the text of each transcript.
func forEachFile(t *testing.T, test func(t *testing.T, file, text string)) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no transcripts: %v", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			t.Parallel()
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			test(t, file, string(text))
		})
	}
}

// headOf returns the first line of a transcript if that is a comment.
func headOf(text string) string {
	if first, _, _ := strings.Cut(text, "\n"); strings.HasPrefix(first, "# ") {
		return first + "\n"
	}
	return ""
}

// Start opens a playground with a session on it. Both end with the test. tune changes the
// configuration of the nodes.
func Start(t testing.TB, table command.Table, nodes int, tune ...func(*node.Config)) *script.Session {
	t.Helper()
	p, err := playground.Open(t.Context(), playground.Config{Nodes: nodes, FreePorts: true, Dir: t.TempDir(), Seed: 1, Tune: func(c *node.Config) {
		c.HeartbeatTimeout, c.Network, c.SegmentBytes = time.Second, testsched.TCP(t).Network, testsched.SegmentBytes
		for _, change := range tune {
			change(c)
		}
	}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	c, err := client.Dial(p.Addresses(), client.WithDialOptions(testsched.DialOption(t)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return newSession(t, table, c, p)
}

// newSession returns a session that prints nothing, and ends with the test. p may be nil.
func newSession(t testing.TB, table command.Table, c *client.Client, p *playground.Cluster) *script.Session {
	env := &command.Env{Client: c, Playground: p, History: check.NewHistory(0), Host: &command.Host{}}
	silent := print.Printer{Out: io.Discard, Format: print.Table}
	s := script.New(env, table, new(silent), new(silent))
	t.Cleanup(s.Close)
	return s
}

// play runs the typed lines of a transcript and returns the transcript that they make.
func play(t *testing.T, s *script.Session, text string) string {
	if err := s.Set("dir", t.TempDir()); err != nil {
		t.Fatal(err)
	}
	var all strings.Builder
	all.WriteString(headOf(text))
	for line := range strings.Lines(text) {
		typed, ok := strings.CutPrefix(strings.TrimSuffix(line, "\n"), "> ")
		if !ok {
			continue
		}
		agree(t, s.Env.Playground)
		var b bytes.Buffer
		s.Out.Out, s.Err.Out = &b, &b
		if code, _ := s.Run(t.Context(), forThisSystem(t, s, typed)); code != print.ExitOK {
			b.WriteString("exit code " + strconv.Itoa(code) + "\n")
		}
		if text := b.String(); text != "" && !strings.HasSuffix(text, "\n") {
			b.WriteString("(no newline)\n")
		}
		all.WriteString("> " + typed + "\n" + Mask(b.String()))
	}
	return all.String()
}

const onWindows = runtime.GOOS == "windows"

// unixFilter matches a pipe to a program that Windows does not have, and the rest of the line.
var unixFilter = regexp.MustCompile(` \| (cat|cut|grep|head|sed|sort|tail|tr|wc)\b.*`)

// forThisSystem returns a typed line. On Windows, package testfilter plays its unixFilter.
func forThisSystem(t *testing.T, s *script.Session, typed string) string {
	filter := unixFilter.FindString(typed)
	if !onWindows || filter == "" {
		return typed
	}
	statements, err := syntax.Parse(strings.TrimPrefix(filter, " | "))
	if err != nil {
		t.Fatal(err)
	}
	var call []string
	for _, word := range statements[0].Words {
		text, err := word.Expand(s.Value)
		if err != nil {
			t.Fatal(err)
		}
		call = append(call, text)
	}
	return strings.TrimSuffix(typed, filter) + " | " + testfilter.Line(call...)
}

// agree waits until the running nodes have applied the same entries, so that no answer shows one of them an entry
// behind. It gives up after 2 s, as some may be cut off.
func agree(t *testing.T, p *playground.Cluster) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	for p != nil && ctx.Err() == nil {
		applied := make(map[uint64]bool)
		for _, name := range p.Names() {
			if hash, index := p.Hash(name); hash != "" {
				applied[index] = true
			}
		}
		if len(applied) < 2 {
			return
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// masks replace what differs from run to run.
var masks = []struct {
	pattern *regexp.Regexp
	with    string
}{
	{regexp.MustCompile(`127\.0\.0\.1:\d+`), "ADDRESS"},
	{regexp.MustCompile(`\d{4}-\d\d-\d\dT[0-9:.]+(Z|[+-]\d\d:\d\d)`), "MOMENT"},
	{regexp.MustCompile(`\d\d:\d\d:\d\d(\.\d+)?`), "CLOCK"},
	{regexp.MustCompile(`just now|\d+ min ago`), "TIME ago"},
	{regexp.MustCompile(`\b(\d+h)?(\d+m)?\d+(\.\d+)? ?(ms|s|µs)\b`), "TIME"},
	{regexp.MustCompile(`_ms":[0-9.e-]+`), `_ms":TIME`},
	{regexp.MustCompile(`\b[0-9a-f]{16}\b`), "ID"},
	{regexp.MustCompile(`\b[0-9a-f]{64}\b`), "HASH"},
	{regexp.MustCompile(`(snapshot of \w+ up to entry \d+), \d+ B`), "$1, SIZE"},
	{regexp.MustCompile(`[ \t]{2,}`), "  "}, // the width of a column depends on its cells
	// The leader may not have heard from a follower yet whose answer it did not need.
	{regexp.MustCompile(`(?m)  (-|TIME)  (\d+\.\d+\.\d+)$`), "  CONTACT  $2"},
}

// temporaryPath matches the paths that t.TempDir returns. Their directory is known only after testsched.UseMemoryDir.
var temporaryPath = sync.OnceValue(func() *regexp.Regexp {
	dir := filepath.Clean(cmp.Or(os.Getenv("GOTMPDIR"), os.TempDir()))
	quoted := strings.ReplaceAll(regexp.QuoteMeta(dir), `\\`, `\\+`) // JSON doubles the backslashes of Windows
	return regexp.MustCompile(quoted + `[/\\][^\s"]*`)
})

// asOnUnix undoes what Windows prints differently: its errors, its backslashes, and the quotes that they need.
var asOnUnix = strings.NewReplacer(
	syscall.ENOENT.Error(), "no such file or directory",
	syscall.ENOTDIR.Error(), "no such file or directory", // ERROR_PATH_NOT_FOUND
	syscall.Errno(1).Error(), "is a directory", // ERROR_INVALID_FUNCTION
	"'PATH", "PATH",
	`directory "\\`, `directory "/`,
)

// Mask replaces what differs from run to run: addresses, times, temporary paths and the widths of columns.
func Mask(text string) string {
	text = temporaryPath().ReplaceAllString(text, "PATH")
	if onWindows {
		text = asOnUnix.Replace(text)
	}
	for _, m := range masks {
		text = m.pattern.ReplaceAllString(text, m.with)
	}
	return text
}

// compare reports the first line that differs; those after it may only have moved.
func compare(t *testing.T, file, got, want string) {
	g, w := strings.Split(got+"(end)", "\n"), strings.Split(want+"(end)", "\n")
	for i := range min(len(g), len(w)) {
		if g[i] != w[i] {
			t.Errorf("%s:%d:\n got %s\nwant %s", file, i+1, g[i], w[i])
			return
		}
	}
}
