//go:build slow

package repl

import (
	"cmp"
	"io"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/shelltest/transcript"
)

// startPrompt keeps the text of a session's prompt in shown, until the test ends.
func startPrompt(t *testing.T, s *script.Session, shown *atomic.Value, news func(string)) *prompt {
	p := newPrompt(s, display{func(text string) { shown.Store(print.Uncolored(text)) }, news, func() int { return 80 }})
	_, err := p.start(t.Context())
	t.Cleanup(p.close)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// The news does not repeat what a command or a lesson has said, but it tells what the page has done.
func TestNewsAfterCommands(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, Commands, 3)
		s.Env.Audience = command.AtPrompt
		news := make(chan string, 100)
		p := startPrompt(t, s, new(atomic.Value), func(text string) { news <- text })
		for _, c := range []struct {
			line   string
			onPage bool
			want   string
		}{
			{"kill n3", false, ""},
			{"kill n2 -y", false, ""},
			{"start n2 n3", false, `^(n\d leads .*)?$`},
			{"transfer n3; transfer n2", false, ""},
			{"slow-disk n1 700ms; put a 1", false, ""},
			{"heal", false, ""},
			{"kill n2", false, `^n[13] leads now, after \d+ ms without a leader.$`},
			{"start n2", true, `^n2 is back.$`},
			{"pause n2", true, `^n2 is paused. 2 of 3 voters are left, so writes go on.$`},
			{"learn 1.2; leader", false, ""},
			{"kill n1", false, ""},
		} {
			if c.onPage {
				s.Env.Serve(t.Context(),
					command.Guest{Out: io.Discard, Audience: command.OnPage,
						Person: &transcript.Person{Hears: s.Env.Above}}, c.line)
			} else {
				ran := p.news.running()
				s.Run(t.Context(), c.line)
				ran()
				p.refresh()
			}
			time.Sleep(30 * time.Second)
			var told []string
			for len(news) > 0 {
				told = append(told, <-news)
			}
			if got := strings.Join(told, "\n"); !regexp.MustCompile(cmp.Or(c.want, "^$")).MatchString(got) {
				t.Errorf("after %s, the news is %q, want %q", c.line, got, c.want)
			}
		}
	})
}

// The answer to a fault, the prompt and `health` count the same voters.
func TestPromptAgreesWithAnswers(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, Commands, 3)
		var out strings.Builder
		s.Out.Out, s.Err.Out = &out, &out
		run := func(line string) string {
			out.Reset()
			s.Run(t.Context(), line)
			return out.String()
		}
		var shown atomic.Value
		p := startPrompt(t, s, &shown, func(string) {})
		for _, c := range []struct{ line, answer, prompt, health string }{
			{"cut leader follower -one-way", "2 of 3", `t\d+ 2/3> $`, "2 of 3 voters are reachable"},
			{"pause leader", "2 of 3", `t\d+ 2/3> $`, "2 of 3 voters are reachable"},
			{"partition n1 | n2 | n3 -y", "1 of 3", `NO QUORUM 1/3> $`, "1 of 3 voters is reachable"},
			{"drop n1 n2 100; drop n1 n3 100; cut n2 n3 -y", "1 of 3", `NO QUORUM 1/3> $`, "1 of 3 voters is reachable"},
			{"hold leader follower; put k v", "are held", `3/3 \(1 stalled\)> $`, "`release`"},
			{"hold; kill leader", "2 of 3", `NO LEADER 2/3> $`, "2 of 3 voters are reachable, 2 are needed; they have no leader"},
		} {
			run("heal")
			time.Sleep(5 * time.Second)
			if got := shown.Load().(string); !regexp.MustCompile(`t\d+ 3/3> $`).MatchString(got) {
				t.Fatalf("before %s: the prompt is %q", c.line, got)
			}
			if got := run(c.line); !strings.Contains(got, c.answer) {
				t.Errorf("%s: got %q, want %q", c.line, got, c.answer)
			}
			p.refresh()
			time.Sleep(8 * time.Second)
			if got := shown.Load().(string); !regexp.MustCompile(c.prompt).MatchString(got) {
				t.Errorf("%s: the prompt is %q, want %q", c.line, got, c.prompt)
			}
			if got := run("health"); !strings.Contains(got, c.health) {
				t.Errorf("%s: health says %q, want %q", c.line, got, c.health)
			}
			if got := run("members"); strings.Count(got, "stalled") != strings.Count(c.prompt, "stalled") {
				t.Errorf("%s: the prompt matches %q, but the members are\n%s", c.line, c.prompt, got)
			}
		}
	})
}

// A node that asks for pre-votes has not raised its term, so the prompt must not call it a candidate.
func TestPromptOfAPreCandidate(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, Commands, 3)
		s.Out.Out, s.Err.Out = io.Discard, io.Discard
		if code, _ := s.Run(t.Context(), "hold; kill n1; kill n3 -y; elect n2"); code != print.ExitOK {
			t.Fatalf("exit code %d", code)
		}
		time.Sleep(time.Second)
		var shown atomic.Value
		startPrompt(t, s, &shown, func(string) {})
		if got := shown.Load().(string); !strings.Contains(got, "n2[pre-candidate] t2 ") {
			t.Errorf("the prompt is %q", got)
		}
	})
}
