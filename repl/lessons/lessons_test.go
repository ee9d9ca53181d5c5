//go:build slow

package lessons

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/repl/builtin/chaos"
	"kv/repl/builtin/cluster"
	"kv/repl/builtin/faults"
	"kv/repl/builtin/keys"
	"kv/repl/builtin/trace"
	"kv/repl/command"
	"kv/repl/lessons/lessonfile"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/shelltest/transcript"
)

var table = command.Table{{Commands: keys.Commands}, {Commands: cluster.Commands}, {Commands: trace.Commands},
	{Commands: faults.Commands}, {Commands: chaos.Commands}, {Commands: Commands}}

// student is a session on a playground, and what it prints.
type student struct {
	t       testing.TB
	session *script.Session
	printed screen
	above   chan string // what the course prints above the prompt
}

// screen is what a session has printed. The course also writes to it while a command is running.
type screen struct {
	mu   sync.Mutex
	text bytes.Buffer // guarded by mu
}

func (s *screen) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.Write(p)
}

func (s *screen) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.String()
}

func (s *screen) Reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.text.Reset()
}

// newStudent returns a student on a playground that keeps its data, so that lessons repair it.
func newStudent(t *testing.T) *student { return newStudentOn(t, lessonfile.UsualSize) }

func newStudentOn(t *testing.T, nodes int, tune ...func(*node.Config)) *student {
	s := &student{t: t, session: transcript.Start(t, table, nodes, tune...)}
	s.session.Out.Out, s.session.Err.Out = &s.printed, &s.printed
	c := s.session.Env.Client.Clone(client.WithTimeout(4 * time.Second)) // some writes wait in vain
	t.Cleanup(func() { c.Close() })
	s.changeEnv(func(env *command.Env) { env.Client = c })
	return s
}

// newScriptFor returns a student who is no person, on a playground that suits a lesson.
func newScriptFor(t *testing.T, l *lesson) *student {
	if l.Name == "rolling-restart" { // it runs in real time, and its transfer has to end within the heartbeat timeout
		return newStudentOn(t, l.Nodes, func(c *node.Config) { c.HeartbeatTimeout = 10 * time.Second })
	}
	if !strings.Contains(l.Text, "\nlie ") && !strings.Contains(l.Text, "\narrange ") {
		return newStudentOn(t, l.Nodes)
	}
	s := newPerson(t) // only a temporary playground allows these commands
	s.inScript()
	if err := reset(t.Context(), s.session.Env, l.Nodes); err != nil {
		t.Fatal(err)
	}
	return s
}

// types runs a line, which has to succeed.
func (s *student) types(line string) {
	s.t.Helper()
	if code, _ := s.session.Run(s.t.Context(), line); code != print.ExitOK {
		s.session.Run(s.t.Context(), "timeline") // it shows an election that the lesson did not expect
		s.t.Fatalf("%s: exit code %d\n%s", line, code, &s.printed)
	}
}

// sees reports whether a step has goals, and all of them hold now.
func (s *student) sees(st lessonfile.Step) bool {
	for _, in := range st.With(lessonfile.Goal) {
		if _, err := s.session.Ask(s.t.Context(), in.Once); err != nil {
			return false
		}
	}
	return len(st.With(lessonfile.Goal)) > 0
}

// lesson returns the lesson that is being taken, with the values of its variables.
func (s *student) lesson() *lesson {
	return courseOf(s.session.Env.State).run.Load().bound()
}

func (s *student) progress() *Progress { return ProgressOf(s.session.Env.State) }

// shows has patterns for what the answers in a lesson must show, because its text says so.
var shows = map[string][]string{
	"slow-network": {`when n[12] and n[12] had it on disk`},
	"timeout":      {`"I still follow n1"`, `votedFor +n3\nvotes +n3 \(1 of 2`},
	"log-repair":   {`matchIndex +n1=0 `, `(?s)"I have no entry at index \d+".*"my entry \d+ has term \d+, not \d+"`},
	"old-log":      {`"my last entry is \(term \d+, index \d+\), yours is`},
	"own-term":     {`(?m)^entries \d+ \(term \d+\) put photo.*\n\S`},
	"slow-disk":    {`when n[12] and n[12] had it on disk`},
}

// saw fails unless the answers so far match all patterns.
func (s *student) saw(patterns ...string) {
	s.t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(print.Uncolored(s.printed.String())) {
			s.t.Errorf("no answer matches %s\n%s", pattern, &s.printed)
		}
	}
}

// TestLessons plays each lesson from beginning to end, as `kv playground -f FILE` does. No step may be
// done before its commands have run.
func TestLessons(t *testing.T) {
	t.Parallel()
	for _, l := range all() {
		t.Run(l.Name, func(t *testing.T) {
			t.Parallel()
			run := testsched.Virtual
			if strings.Contains(l.Text, "expect check") { // times tie in virtual time, so a stale read could pass
				run = func(t *testing.T, test func(*testing.T)) { test(t) }
			}
			run(t, func(t *testing.T) {
				s := newScriptFor(t, l)
				for _, st := range l.Prepare {
					s.types(st.Text)
				}
				for i, step := range l.Steps {
					if s.sees(step) {
						t.Errorf("step %d is done before its commands have run: %s", i+1, step.Task)
					}
					for _, st := range step.Script {
						s.types(st.Text)
					}
				}
				s.saw(shows[l.Name]...)
				s.types("learn " + l.Name) // once more
				if s.sees(s.lesson().Steps[0]) {
					t.Error("the second time, the first step is done before its commands have run")
				}
			})
		})
	}
}

// changeEnv gives the student a session with a changed copy of the Env. It keeps the lesson, but no variables. A test
// must not change an Env in place, because a lesson reads that of its session from other goroutines.
func (s *student) changeEnv(change func(*command.Env)) {
	env := *s.session.Env
	change(&env)
	person := env.Person
	s.session = script.New(&env, table, s.session.Out, s.session.Err)
	env.Person = person
}

// atPrompt makes the student a person who types at a prompt.
func (s *student) atPrompt() {
	above := make(chan string, 10_000)
	s.above = above
	s.changeEnv(func(env *command.Env) {
		env.Audience = command.AtPrompt
		transcript.PersonIn(env).Hears = func(text string) { above <- text }
	})
}

// inScript makes the student a script, which is asked nothing.
func (s *student) inScript() {
	s.changeEnv(func(env *command.Env) { env.Audience, transcript.PersonIn(env).Hears = command.Unattended, nil })
}

// awaits returns when the course has printed a text.
func (s *student) awaits(text string) {
	s.t.Helper()
	for {
		select {
		case got := <-s.above:
			if strings.Contains(got, text) {
				return
			}
		case <-time.After(time.Minute):
			s.t.Fatalf("not printed: %s\n%s", text, &s.printed)
		}
	}
}

// follows types the commands of a step's hint.
func (s *student) follows(st lessonfile.Step) {
	s.t.Helper()
	if st.Prediction != nil {
		s.types(lessonfile.AnswerWith(0))
	}
	for _, in := range st.With(lessonfile.Act) {
		if code, _ := s.session.Run(s.t.Context(), in.Command); (code != print.ExitOK) != in.Fails() {
			s.t.Fatalf("%s: exit code %d\n%s", in.Command, code, &s.printed)
		}
	}
}

// TestPerson types the hints at a prompt. The course goes on by itself when a step is done.
func TestPerson(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"election", "race", "unknown"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				s := newStudent(t)
				s.atPrompt()
				s.types("learn " + name)
				l := s.lesson()
				for i, step := range l.Steps {
					s.awaits(l.task(i))
					s.types("members; learn hint") // neither does the step
					want := fmt.Sprintf("learn %d/%d", i+1, len(l.Steps))
					if got := strings.Join(s.session.Env.State.Status(), " "); got != want {
						t.Fatalf("the prompt shows %q, want %q", got, want)
					}
					s.follows(step)
				}
				s.awaits(l.closing())
			})
		})
	}
}

// TestSlowReader takes the lessons whose messages are delivered by hand in one playground, and waits before each
// command for longer than any election timeout.
func TestSlowReader(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := newStudent(t)
		s.atPrompt()
		for _, name := range []string{"write", "timeout", "log-repair", "old-log", "own-term"} {
			s.types("learn " + name)
			l := named(name)
			for i, step := range l.Steps {
				s.awaits(l.task(i))
				time.Sleep(3 * time.Second)
				if p := ProgressOf(s.session.Env.State); p.Step != i+1 {
					t.Fatalf("%s: step %d is done before its commands have run\n%s", name, i+1, &s.printed)
				}
				s.follows(step)
			}
			s.awaits(l.closing())
			s.saw(shows[name]...)
		}
	})
}

// TestTypedAhead: a command that is typed before its step has begun does the step.
func TestTypedAhead(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := newStudent(t)
		s.atPrompt()
		s.types("learn race")
		l := s.lesson()
		for i, step := range l.Steps {
			if i < len(l.Steps)-1 {
				s.awaits(fmt.Sprintf("%d/%d", i+1, len(l.Steps)))
			}
			s.follows(step)
		}
		s.awaits(l.closing())
	})
}

// TestDeliveriesTypedAhead: the course sees each state, although the next command is there at once.
func TestDeliveriesTypedAhead(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := newStudent(t)
		s.atPrompt()
		s.types("learn log-repair")
		l := named("log-repair")
		for _, step := range l.Steps {
			s.follows(step)
		}
		s.awaits(l.closing())
	})
}

// TestStop ends a lesson in a script at its worst moment: there is no majority, a node has no data, and
// another one is new.
func TestStop(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := newStudent(t)
		s.types("learn members; learn skip; learn skip; learn skip; learn skip; learn stop")
		s.types("expect leader == n1; expect faults == ''; expect members matches '\\An1\\s.*\\nn2\\s.*\\nn3\\s.*\\z'")
		s.types("expect learn hint fails; expect get nothing fails with not-found")
	})
}

// TestNext: a lesson ends on the cluster that its last step describes, and the next one repairs it.
func TestNext(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := newStudent(t)
		s.types("learn next; expect learn -o csv contains 23,write; learn next")
		s.types("learn skip; learn skip; learn skip; learn skip; expect leader != n1 within 30s")
		for _, want := range []string{
			"Lesson 1.1: One write", "Lesson 1.2: The leader fails", "`learn next` starts lesson 1.3: Two of three",
		} {
			if !strings.Contains(s.printed.String(), want) {
				t.Errorf("not printed: %s\n%s", want, &s.printed)
			}
		}
		for _, c := range [][2]string{
			{"next", "no-quorum"}, {"05", "split-brain"}, {"2", "no-quorum"}, {"next", "timeout"}, {"3.2", "race"},
			{"18", "snapshot"}, {"next", "learner"}, {"next", "move"},
		} {
			s.types("learn " + c[0] + "; expect leader == n1")
			if p := ProgressOf(s.session.Env.State); p.Name != c[1] {
				t.Errorf("learn %s starts %s, want %s", c[0], p.Name, c[1])
			}
		}
		courseOf(s.session.Env.State).reached = named(order[len(order)-1]) // it needs a temporary playground
		for _, word := range []string{"next", "0", "38", "1.6"} {
			s.types("expect learn " + word + " fails with not-found")
		}
		s.types(`expect learn matches '\Aelection\tThe leader fails'`)
		s.types(`expect learn -o csv matches '^1,election,.*,true,1.2,false\n2,no-quorum,.*,false,1.3,false$'`)
	})
}

// TestGoOnElsewhere: a lesson that was begun in the shell can be continued on the page, which has other variables and
// gets the answers.
func TestGoOnElsewhere(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := newStudent(t)
		s.types("learn race")
		var answers bytes.Buffer
		guest := command.Guest{Out: &answers, Person: command.Nobody{}}
		if code := s.session.Env.Serve(t.Context(), guest, "learn skip; learn skip"); code != print.ExitOK ||
			!regexp.MustCompile(`^> put stock 9 -if-rev \d+\nOK`).Match(answers.Bytes()) {
			t.Errorf("exit code %d\n%s", code, &answers)
		}
	})
}

// TestTasks: a step shows each command that it needs, and no verb in it is the name of the command for variables.
func TestTasks(t *testing.T) {
	code, set := regexp.MustCompile("`[^`]*`"), regexp.MustCompile(`(?i)\bset\b`)
	for _, l := range all() {
		for _, s := range l.Steps {
			for _, in := range s.With(lessonfile.Act) {
				want := "`" + strings.TrimSuffix(in.Command, " -y") + "`"
				if l.Challenge == nil && !strings.Contains(s.Task, want) {
					t.Errorf("%s:%d: the task lacks %s", l.Name, s.Line, want)
				}
			}
			if set.MatchString(code.ReplaceAllString(s.Task, "")) {
				t.Errorf("%s:%d: the task suggests the command set", l.Name, s.Line)
			}
		}
	}
}

// TestShortForms: a step accepts the short forms of its commands, also where `check` has to find a stale read, and
// says what it waits for after a stale read in place of a normal one.
func TestShortForms(t *testing.T) {
	t.Parallel()
	s := newPerson(t) // times tie in virtual time, so a stale read could pass
	for _, short := range []string{"get seats @n3", "get seats -all"} {
		s.types("learn stale-read; learn skip; learn skip; " + short)
		s.awaits("4/6")
		s.types("expect check fails with violated; get seats @n3")
		s.awaits("The step expects another result.")
	}
}
