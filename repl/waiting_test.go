//go:build slow

package repl

import (
	"context"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/shelltest/transcript"
)

// screen is a terminal of 80 columns that knows how rows are erased.
type screen struct {
	mu   sync.Mutex
	rows []string
	ever strings.Builder // all that was ever shown
	open bool            // the cursor is in the last row
}

var eraseRows = regexp.MustCompile(`^\x1b\[(\d)A\r\x1b\[J$`)

func (s *screen) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open && strings.HasPrefix(string(b), "\r\x1b[K") {
		s.rows, s.open = s.rows[:len(s.rows)-1], false
	}
	if n := eraseRows.FindSubmatch(b); n != nil {
		s.rows = s.rows[:len(s.rows)-int(n[1][0]-'0')]
	} else if text := strings.TrimPrefix(string(b), "\r\x1b[K"); text != "" {
		s.rows = append(s.rows, strings.Split(strings.TrimSuffix(text, "\n"), "\n")...)
		s.ever.WriteString(text)
		s.open = !strings.HasSuffix(text, "\n")
	}
	return len(b), nil
}

func (s *screen) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Join(s.rows, " ")
}

// attended returns a session on a playground of three nodes that has run a line, and the screen of a person who then
// types at its prompt.
func attended(t *testing.T, before string) (*script.Session, *screen) {
	s, shown := transcript.Start(t, Commands, 3), new(screen)
	if code, _ := s.Run(t.Context(), before); code != print.ExitOK {
		t.Fatalf("%s: exit code %d", before, code)
	}
	time.Sleep(5 * time.Second) // the nodes notice the faults
	s.Env.Audience = command.AtPrompt
	for _, p := range []*print.Printer{s.Out, s.Err} {
		p.Out, p.Terminal, p.Size = shown, true, func() (int, int) { return 80, 24 }
	}
	return s, shown
}

// After a second, one line says what a command is waiting for. It is gone afterwards, and an error begins with the
// cause.
func TestWaitingLine(t *testing.T) {
	t.Setenv("TERM", "xterm")
	const noMajority, twoDown = "waiting for n2 or n3 (1 s; Ctrl-C cancels)",
		"error: no majority: n2 and n3 are not running"
	for _, c := range []struct{ before, line, waits, ends string }{
		{"kill n2 n3", "put a 1", noMajority, twoDown},
		{"kill n2 n3", "list", noMajority, twoDown},
		{"kill n2 n3", "transfer n1", noMajority, twoDown},
		{"kill n2 n3", "add", noMajority, "error: "},
		{"pause n2 n3", "get a", noMajority, "error: no majority: n2 and n3 are paused `resume n2`"},
		{"isolate n3", "get a -at n3", "waiting for n3, which is cut off (1 s",
			"error: n3 answers this shell, but is cut off"},
		{"slow-disk n1 2s", "put a 1", "waiting for the slow disk of n1 (1 s", "OK"},
		{"kill n3; slow-disk n2 2s", "put a 1", "waiting for the slow disk of n2 (1 s", "OK"},
		{"hold -pace step", "put a 1", "waiting for held messages (1 s; after Ctrl-C, `deliver` or `release` them)",
			"error: "},
		{"hold; expect put a 1 fails", "stop n1", "waiting until each node is stopped, but messages are held (1 s;",
			""},
		{"put a 1", "expect get a == 2 within 3s", "waiting until the expectation is met (1 s", "expected"},
		{"learn 1.1; hold -pace step", "put city Rome", "waiting for held messages", "error: "},
	} {
		testsched.Virtual(t, func(t *testing.T) {
			s, shown := attended(t, c.before)
			ctx, interrupt := context.WithCancel(t.Context())
			defer time.AfterFunc(20*time.Second, interrupt).Stop()
			var early, waiting string
			var looking sync.WaitGroup
			looking.Go(func() {
				time.Sleep(900 * time.Millisecond)
				early = shown.String()
				time.Sleep(600 * time.Millisecond)
				waiting = shown.String()
			})
			s.Run(ctx, c.line)
			looking.Wait()
			if early != "" || !strings.HasPrefix(waiting, c.waits) ||
				strings.Count(strings.ToLower(waiting), "waiting") != 1 {
				t.Errorf("%s; %s: after 0.9 s the screen has %q, and after 1.5 s %q, want %q", c.before, c.line,
					early, waiting, c.waits)
			}
			if end := shown.String(); !strings.HasPrefix(end, c.ends) || strings.Contains(end, c.waits[:16]) {
				t.Errorf("%s; %s: at the end the screen has %q, want %q", c.before, c.line, end, c.ends)
			}
		})
	}
}

// A transfer from a leader with a slow disk takes longer than the Raft library waits for it, and succeeds all the same.
func TestTransferFromSlowLeader(t *testing.T) {
	t.Parallel()
	for _, delay := range []string{"600ms", "800ms", "1500ms"} {
		testsched.Virtual(t, func(t *testing.T) {
			s, shown := attended(t, "slow-disk n1 "+delay)
			if code, _ := s.Run(t.Context(), "health; transfer n2; expect leader == n2"); code != print.ExitOK {
				t.Errorf("with syncs of %s: %s", delay, shown)
			}
			if !strings.Contains(shown.String(), "`transfer`") {
				t.Errorf("with syncs of %s, health does not advise a transfer: %s", delay, shown)
			}
		})
	}
}

// The line stays away while a question has the terminal, and where no person types.
func TestNoWaitingLine(t *testing.T) {
	t.Setenv("TERM", "xterm")
	testsched.Virtual(t, func(t *testing.T) {
		s, shown := attended(t, "put a/1 1; put a/2 2")
		transcript.PersonIn(s.Env).Confirms = func(string) bool { time.Sleep(time.Minute); return false }
		s.Run(t.Context(), "delete -prefix a/")
		s.Env.Audience = command.Unattended
		s.Run(t.Context(), "kill n2 n3 -y")
		time.Sleep(5 * time.Second)
		s.Run(t.Context(), "put a 1")
		if got := shown.ever.String(); strings.Contains(got, "waiting") ||
			!strings.Contains(got, "error: the cluster has no leader") {
			t.Errorf("the screen has shown:\n%s", got)
		}
	})
}

// The page gets the line, too, with advice that fits a place where other commands can run meanwhile.
func TestWaitingLineOnThePage(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s, _ := attended(t, "hold -pace step")
		page := new(screen)
		guest := command.Guest{Out: page, Columns: 80, Audience: command.OnPage, Person: command.Nobody{}}
		var running sync.WaitGroup
		running.Go(func() { s.Env.Serve(t.Context(), guest, "put a 1") })
		time.Sleep(3 * time.Second)
		if got := page.String(); got != "waiting for held messages (`deliver` or `release` them)" {
			t.Errorf("the page shows %q", got)
		}
		s.Run(t.Context(), "release")
		running.Wait()
		if got := page.String(); !strings.HasPrefix(got, "OK") {
			t.Errorf("at the end the page shows %q", got)
		}
	})
}
