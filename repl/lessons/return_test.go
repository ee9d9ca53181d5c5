//go:build slow

package lessons

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/repl/command"
	"kv/repl/lessons/judge"
	"kv/repl/lessons/lessonfile"
	"kv/repl/session"
	"kv/repl/shelltest/transcript"

	"kv/repl/print"
)

// asPerson runs a test in virtual time, with a person on a temporary cluster.
func asPerson(t *testing.T, test func(s *student)) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) { test(newPerson(t)) })
}

// tries runs a line that may fail, and gives the course the time to judge it.
func (s *student) tries(line string) {
	s.session.Run(s.t.Context(), line)
	time.Sleep(2 * judge.StepWait)
}

// isAt fails unless the lesson is at a step, which counts from 1.
func (s *student) isAt(step int) {
	s.t.Helper()
	if p := s.progress(); p.Step != step {
		s.t.Fatalf("the lesson is not at step %d: %+v\n%s", step, p, &s.printed)
	}
}

// answers makes the student give one answer to all questions, and returns where these are collected.
func (s *student) answers(yes bool) *[]string {
	asked := new([]string)
	s.changeEnv(func(env *command.Env) {
		transcript.PersonIn(env).Confirms = func(question string) bool {
			*asked = append(*asked, question)
			return yes
		}
	})
	return asked
}

// lessonFile returns the name of a new file with a text.
func lessonFile(t *testing.T, name, text string) string {
	file := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// TestDetours: the button does a step after any detour. It plays the lesson again only if the detour has done harm, and
// then says so. A remark has told the person before.
func TestDetours(t *testing.T) {
	for name, c := range map[string]struct {
		start, detour string
		step          int // at which the lesson stays
		remark        string
		harmful       bool
	}{
		"a look":           {"1.2", "log", 1, "This step waits for `leader`.", false},
		"the help":         {"1.2", "help leader", 1, "This step waits for `leader`.", false},
		"no command":       {"1.2", "laeder", 1, "This step waits for `leader`.", false},
		"another key":      {"1.2", "put mine 1", 1, "This step waits for `leader`.", false},
		"another value":    {"1.1", "put city rome", 1, "`put city rome` has not done it.", false},
		"swapped words":    {"1.1", "put Rome city", 1, "This step waits for `put city Rome`.", false},
		"a pause":          {"1.2; leader", "hold -pace step", 2, "This step waits for `kill n1`.", false},
		"an undone fault":  {"1.2; leader", "kill n3; start n3", 2, "This step waits for `kill n1`.", false},
		"half of the step": {"1.3", "kill n2", 1, "This step waits for `kill n3`.", false},
		"another node":     {"1.2; leader", "kill n2", 2, "`kill n2` has taken the cluster off the path", true},
		"another fault":    {"1.2; leader", "transfer", 2, "`transfer` has taken the cluster off the path", true},
		"a missing flag":   {"1.1; learn skip; learn skip", "put pet cat", 3, "`put pet cat` has taken", true},
		"a hold too late":  {"1.5", "kill n1", 1, "`kill n1` has taken the cluster off the path", true},
		"a timer too many": {"1.4; learn skip", "elect n3; elect n2", 2, "`elect n3` has taken", true},
		"an early release": {"1.5; learn skip; learn skip; messages", "release", 4, "`release` has taken", true},
	} {
		t.Run(name, func(t *testing.T) {
			asPerson(t, func(s *student) {
				s.types("learn " + c.start)
				id := s.clusterID()
				s.tries(c.detour)
				s.isAt(c.step)
				s.awaits(c.remark)
				if p := s.progress(); !strings.Contains(p.Remark, c.remark) || p.OffPath != c.harmful {
					s.t.Errorf("the page gets %+v", p)
				}
				s.types("learn skip")
				s.isAt(c.step + 1)
				said := strings.Contains(s.printed.String(), fmt.Sprintf("again up to step %d", c.step))
				if replaced := s.clusterID() != id; replaced != c.harmful || said != c.harmful {
					s.t.Errorf("the cluster was replaced: %t\n%s", replaced, &s.printed)
				}
			})
		})
	}
}

// TestOtherWay: a step that is done in another way leaves the cluster on the path.
func TestOtherWay(t *testing.T) {
	asPerson(t, func(s *student) {
		s.types("learn 1.2; leader")
		s.tries("kill leader")
		if p := s.progress(); p.Step != 3 || p.OffPath || p.Remark != "" {
			s.t.Errorf("%+v", p)
		}
	})
}

// TestNodeByNode: a command for several nodes may be typed for one after the other, and the button does the rest.
func TestNodeByNode(t *testing.T) {
	asPerson(t, func(s *student) {
		courseOf(s.session.Env.State).firstStep = 8
		s.types("learn lost-vote")
		id := s.clusterID()
		for _, c := range [][2]string{{"kill n2", "kill n1"}, {"kill n1", "start n1 n2"}, {"start n1", "start n2"}} {
			s.tries(c[0])
			if p := s.progress(); p.OffPath || p.Remark != "This step waits for `"+c[1]+"`." {
				s.t.Fatalf("after %s: %+v", c[0], p)
			}
		}
		s.types("learn skip")
		s.isAt(9)
		s.types("learn skip")
		s.isAt(10)
		if s.clusterID() != id {
			s.t.Errorf("the lesson was played again:\n%s", &s.printed)
		}
	})
}

// TestOtherHold: the first lesson needs its own kind of hold. With another, its deliveries would find other messages.
func TestOtherHold(t *testing.T) {
	asPerson(t, func(s *student) {
		s.types("learn 1.1; put city Rome")
		for _, other := range []string{"hold", "hold -pace 1s"} {
			s.tries(other)
			s.isAt(2)
			s.awaits("This step waits for `hold -pace step`.")
		}
		id := s.clusterID()
		s.tries("hold -pace step")
		s.types("learn skip; learn skip; learn skip")
		s.isAt(6)
		if s.clusterID() != id {
			s.t.Errorf("the lesson was played again:\n%s", &s.printed)
		}
	})
}

// TestWaitIsNoGoal: what a step expects before its first command need not hold for a person.
func TestWaitIsNoGoal(t *testing.T) {
	asPerson(t, func(s *student) {
		s.types("learn 1.1; put city Rome; put city Lima")
		time.Sleep(35 * time.Second)
		s.tries("hold -pace step")
		s.isAt(3)
		asked := s.answers(true)
		s.types("learn back; put city Lima; learn skip; expect get city @n1 == Lima")
		s.isAt(3)
		if len(*asked) != 1 {
			s.t.Errorf("asked %q", *asked)
		}
	})
}

// TestWaiting: a person is told what kv waits for, and how to end a pause that keeps it from happening.
func TestWaiting(t *testing.T) {
	asPerson(t, func(s *student) {
		s.types("learn 1.2; leader; hold -pace step")
		s.tries("kill n1")
		const want = "Waiting until the others have elected a new leader. " +
			"Messages are held. `release` lets them pass, and so does Play on the page."
		s.awaits(want)
		if p := s.progress(); p.Waiting != want || p.Holds {
			s.t.Errorf("%+v", p)
		}
		s.types("learn skip")
		s.isAt(3)
	})
}

// TestEndedLie: a person is told if `heal` ends a lie.
func TestEndedLie(t *testing.T) {
	asPerson(t, func(s *student) {
		var out strings.Builder
		guest := command.Guest{Out: &out, Columns: 80, Audience: command.OnPage, Person: command.Nobody{}}
		s.session.Env.Serve(s.t.Context(), guest, "lie n2 disk; lie n3 disk; heal n1; heal n3")
		if got := out.String(); strings.Count(got, "no longer lies") != 1 || !strings.Contains(got, "`lie n3 disk`.") {
			s.t.Errorf("the answers are\n%s", got)
		}
	})
}

// TestHeldNews: a step does not say that a node has learned something while the news is held.
func TestHeldNews(t *testing.T) {
	asPerson(t, func(s *student) {
		s.types("learn 1.2; leader; learn skip; why; hold -pace step")
		s.tries("restart n1")
		s.isAt(4)
		s.types("release")
		s.awaits("The lesson is done.")
	})
}

// TestBackAndAgain: both return to the state in which a step began, also from the end of the lesson.
func TestBackAndAgain(t *testing.T) {
	asPerson(t, func(s *student) {
		asked := s.answers(true)
		s.types("expect learn back fails; learn 1.2; expect learn back fails with not-found; leader; learn skip")
		s.types("learn back; expect leader == n1")
		if p := s.progress(); p.Step != 2 || !strings.HasPrefix(p.Explanation, "The leader is n1") || !p.CanBack {
			s.t.Errorf("%+v", p)
		}
		s.types("isolate n2; learn again; expect faults == ''; learn skip; learn skip; learn skip; learn back")
		s.isAt(4)
		s.types(`expect nodes matches '^n1\skilled'; learn skip; learn again`)
		s.isAt(1)
		s.types("learn two-leaders; expect learn back fails with not-found; kill n2; learn again; expect diff succeeds")
		if len(*asked) > 0 {
			s.t.Errorf("asked %q", *asked)
		}
	})
}

// crashWatcher notes, for each `kill` that a lesson runs unseen, whether the page knows it to be a preparation.
type crashWatcher struct{ announced []bool }

func (w *crashWatcher) Observe(ctx context.Context, c *session.Command) context.Context {
	if c.Asked && c.Runs() && c.Parsed.Name == "kill" {
		_, ongoing := c.Env.State.Preparations.Count()
		w.announced = append(w.announced, ongoing)
	}
	return ctx
}

// TestReplayIsPreparation: the page shows nothing of a return to a step, and goes on afterwards.
func TestReplayIsPreparation(t *testing.T) {
	asPerson(t, func(s *student) {
		var w crashWatcher
		s.types("learn 1.2; learn skip; learn skip")
		s.session.Run(session.WithObserver(s.t.Context(), &w), "learn again")
		_, ongoing := s.session.Env.State.Preparations.Count()
		if ongoing || !slices.Equal(w.announced, []bool{true}) {
			s.t.Errorf("announced: %v; still going on: %t", w.announced, ongoing)
		}
	})
}

// TestNoChangesNothing: a lesson is played again only if the person gives up their keys, even those that no running
// node has.
func TestNoChangesNothing(t *testing.T) {
	asPerson(t, func(s *student) {
		s.types("learn 1.2; leader; isolate n3; put mine 1; kill n2 -y; kill n1 -y")
		time.Sleep(time.Second)
		asked, id := s.answers(false), s.asks("nodes")+s.asks("faults")
		s.types("learn back; learn again; learn skip")
		s.isAt(2)
		if len(*asked) != 3 || !strings.Contains((*asked)[2], "(mine)") || s.asks("nodes")+s.asks("faults") != id {
			s.t.Errorf("asked %q\n%s", *asked, &s.printed)
		}
		s.saw(command.Unchanged)
		s.answers(true)
		s.types("learn again; expect get mine fails with not-found")
	})
}

// TestInterruptedReplay: after Ctrl-C, the step is not judged, and the button leads on.
func TestInterruptedReplay(t *testing.T) {
	asPerson(t, func(s *student) {
		s.types("learn lock; learn skip; learn skip")
		ctx, cancel := context.WithTimeout(s.t.Context(), 2*time.Second) // the lock lasts longer
		defer cancel()
		if code, _ := s.session.Run(ctx, "learn again"); code == print.ExitOK || !s.progress().OffPath {
			s.t.Fatalf("exit code %d, %+v", code, s.progress())
		}
		s.types("learn skip")
		s.isAt(4)
	})
}

// TestKeptKeys: with -data, a person is asked before a lesson overwrites their keys. Playing it again keeps their other
// keys.
func TestKeptKeys(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := newStudent(t)
		s.atPrompt()
		asked := s.answers(false)
		s.types("put pet Rex; put city home; put mine 1")
		s.tries("learn vanish")
		s.types("expect get pet == Rex; expect get city == home")
		if len(*asked) != 1 || !strings.Contains((*asked)[0], "(city, pet)") || s.progress() != nil {
			t.Fatalf("asked %q", *asked)
		}
		asked = s.answers(true)
		s.types(`learn 1.3; kill n2; learn skip; learn back; expect get mine == 1; expect nodes matches '^n3\srunning'`)
		s.types(`learn 1.2; kill n3; learn skip; expect get mine == 1; expect nodes matches '^n3\srunning'`)
		if len(*asked) != 1 {
			t.Errorf("asked %q", *asked)
		}
	})
}

// TestRawExpectation: a script sees the expectation that a step has not met, and a person sees plain words.
func TestRawExpectation(t *testing.T) {
	file := lessonFile(t, "x.kv", "## Write.\nput a 1\nexpect get a matches '^2+$' within 1s\n")
	asPerson(t, func(s *student) {
		s.tries("learn " + file + "; learn skip")
		s.saw("waited in vain until `get a` shows")
		if strings.Contains(s.printed.String(), "^2") {
			s.t.Errorf("the person sees the pattern:\n%s", &s.printed)
		}
		s.inScript()
		s.tries("learn " + file + "; learn skip")
		s.saw(`expected get a matches '\^2`)
	})
}

// TestFirstStep: a link starts a lesson at a step, or at its end.
func TestFirstStep(t *testing.T) {
	asPerson(t, func(s *student) {
		for _, c := range [][2]int{{5, 5}, {0, 1}, {10, 10}, {11, 1}} {
			courseOf(s.session.Env.State).firstStep = c[0]
			s.types("learn 1.1")
			s.isAt(c[1])
			if p := s.progress(); c[1] == 5 && (!p.Holds || p.Delivery != "deliver n1 n2" || p.DeliveryTo != "n2") {
				s.t.Errorf("%+v", p)
			}
		}
		s.saw("no step 11")
	})
}

// TestCopy: a copy of a lesson behaves as the original does.
func TestCopy(t *testing.T) {
	for _, name := range []string{"race", "old-log"} {
		file := lessonFile(t, "copy.kv", named(name).Text)
		t.Run(name, func(t *testing.T) {
			asPerson(t, func(s *student) {
				var seen []string
				for _, word := range []string{name, file} {
					began := time.Now()
					s.types("learn " + word)
					isQuick := time.Since(began) < 10*time.Second
					s.tries("log; release")
					p := s.progress()
					seen = append(seen, fmt.Sprintln(isQuick, p.Text, p.Commands, p.Remark, p.Holds, s.logs()))
				}
				if seen[0] != seen[1] {
					s.t.Errorf("the original:\n%s\nthe copy:\n%s", seen[0], seen[1])
				}
			})
		})
	}
}

const withSlips = `# Mine
#:nodes 5
#: feilds
#: note: an ordinary comment
## Which?
## [x] One
## [ ] Two
## [] Three

## Fail.
expect put a 1 -nonsense fails
expect put fails with usage
`

// TestSlips: a file of any name is a lesson, and its author is warned of each slip. As a script, it fails at
// the misspelled command. No lesson of the program has a slip.
func TestSlips(t *testing.T) {
	file := lessonFile(t, "week.txt", withSlips)
	asPerson(t, func(s *student) {
		s.types("learn " + file)
		s.saw("week.txt:2: warning: .*`#: nodes`", "week.txt:3: warning: .*`#: fields`",
			"week.txt:8: warning: this is no choice", "week.txt:11: warning: .*-nonsense")
		s.types("expect source " + file + " fails with usage")
		if n := strings.Count(s.printed.String(), "warning"); n != 4 {
			s.t.Errorf("%d warnings:\n%s", n, &s.printed)
		}
		for _, l := range all() {
			env := s.session.Env
			if slips := l.bind(env, nil).Slips(env.Parse); slips != nil {
				s.t.Errorf("%s: %v", l.Name, slips)
			}
		}
	})
}

// TestVanishInSlowMotion: the challenge is solved although the client sends its write again.
func TestVanishInSlowMotion(t *testing.T) {
	asPerson(t, func(s *student) {
		s.types("learn vanish; hold -pace 100ms; partition n1 n2")
		written := make(chan int)
		go func() {
			guest := command.Guest{Out: new(strings.Builder), Person: command.Nobody{}}
			written <- s.session.Env.Serve(s.t.Context(), guest, "put pet cat -at n1")
		}()
		s.types("expect log n2 contains pet within 1m; expect log n3 contains 'start of term 3' within 2m; heal")
		<-written
		s.awaits("The challenge is over.")
		if !s.progress().Solved {
			s.t.Errorf("%+v", s.progress())
		}
	})
}

// TestFulfils: a command may be written in any form that means the same.
func TestFulfils(t *testing.T) {
	asPerson(t, func(s *student) {
		for _, c := range []struct {
			wanted          string
			same, different []string
		}{
			{
				"get a -stale -at n1",
				[]string{"GET a -stale -at n1", "get --at=n1 'a' --stale -o json", "get a @n1", "get a @all"},
				[]string{"get a -stale", "get a @n2", "get b -all", "get n1 -stale -at a", "help get"},
			},
			{"delete a -y", []string{"del a", "kv delete a"}, []string{"delete a -prefix", "delete b"}},
			{"status n3", []string{"status @n3"}, []string{"status", "status n2"}},
			{"log", []string{"log n1"}, []string{"echo log"}},
			{
				"set x = put a 1", []string{"set x = put 'a' 1"},
				[]string{"put a 1", "set x = put a 1 -ttl 1", "set y = put a 1", "set x 1"},
			},
		} {
			wanted, _ := lessonfile.ParseAction(s.session.Env.Parse, c.wanted)
			for _, text := range slices.Concat(c.same, c.different) {
				typed, err := lessonfile.ParseAction(s.session.Env.Parse, text)
				if err != nil || typed.Fulfils(wanted) != slices.Contains(c.same, text) {
					s.t.Errorf("%s for %s: %t, %v", text, c.wanted, typed.Fulfils(wanted), err)
				}
			}
		}
	})
}

// BenchmarkBack returns to each step of each lesson in real time, as `learn back` does. It reports the median and the
// slowest of these times.
func BenchmarkBack(b *testing.B) {
	s := newPersonOn(b, nil)
	c := courseOf(s.session.Env.State)
	var times []time.Duration
	for b.Loop() {
		for _, l := range all() {
			s.atPrompt()
			c.firstStep = len(l.Steps) + 1
			s.types("learn " + l.Name)
			back := "learn back"
			if l.Challenge != nil {
				back = "learn again"
			}
			line := make([]time.Duration, len(l.Steps))
			for at := range slices.Backward(l.Steps) {
				began := time.Now()
				s.types(back)
				line[at] = time.Since(began).Round(10 * time.Millisecond)
			}
			times = append(times, line...)
			if testing.Verbose() {
				fmt.Println(l.Name, line)
			}
		}
	}
	slices.Sort(times)
	b.ReportMetric(times[len(times)/2].Seconds(), "s/median-step")
	b.ReportMetric(times[len(times)-1].Seconds(), "s/slowest-step")
}
