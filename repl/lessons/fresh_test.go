//go:build slow

package lessons

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	"kv/repl/check"
	"kv/repl/command"
	"kv/repl/lessons/lessonfile"
	"kv/repl/print"
	"kv/repl/script"
)

// newPerson returns a student at the prompt of a temporary playground, whose lessons get fresh clusters.
func newPerson(t *testing.T) *student {
	tune := func(c *node.Config) {
		c.HeartbeatTimeout, c.Network, c.SegmentBytes = time.Second, testsched.TCP(t).Network, testsched.SegmentBytes
	}
	return newPersonOn(t, tune, client.WithDialOptions(testsched.DialOption(t)))
}

// newPersonOn is newPerson with other settings of the nodes and the client.
func newPersonOn(t testing.TB, tune func(*node.Config), options ...client.Option) *student {
	p, err := playground.Open(t.Context(), playground.Config{FreePorts: true, Tune: tune})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	c, err := client.Dial(p.Addresses(), options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	s := &student{t: t}
	out := &print.Printer{Out: &s.printed, Format: print.Table}
	env := &command.Env{Client: c, Playground: p, History: check.NewHistory(0), Host: &command.Host{}}
	s.session = script.New(env, table, out, out)
	t.Cleanup(s.session.Close)
	s.atPrompt()
	return s
}

// asks returns the answer to a command, as a script sees it.
func (s *student) asks(line string) string {
	s.t.Helper()
	answer, err := s.session.Ask(s.t.Context(), line)
	if err != nil {
		s.t.Fatalf("%s: %v", line, err)
	}
	var printed strings.Builder
	_ = (&print.Printer{Out: &printed, Format: print.Plain}).Value(answer, 0)
	text := strings.TrimSuffix(printed.String(), "\n")
	return text
}

// clusterID returns the ID of the cluster.
func (s *student) clusterID() string {
	p := s.session.Env.Playground
	id, _ := p.Node(runningNodes(p)[0]).Cluster()
	return id
}

// logs returns the index, term and summary of the entries of each running node.
func (s *student) logs() string {
	var text strings.Builder
	for _, name := range s.session.Env.Playground.Names() {
		if s.session.Env.Playground.Node(name) == nil {
			continue
		}
		for line := range strings.Lines(s.asks("log " + name + " 1 1000")) {
			fields := strings.Split(strings.TrimSpace(line), "\t")
			fmt.Fprintln(&text, name, fields[0], fields[1], fields[len(fields)-1])
		}
	}
	return text.String()
}

// takes does the steps of the current lesson. Like a person, it repeats a command for as long as the lesson allows.
func (s *student) takes() {
	s.t.Helper()
	l := s.lesson()
	for i, step := range l.Steps {
		s.awaits(l.task(i))
		if step.Prediction != nil {
			s.types(strings.TrimPrefix(lessonfile.AnswerWith(step.Prediction.Right), "learn "))
		}
		s.does(step)
	}
	s.awaits(l.closing())
}

// does types the commands of a step. It waits for the expectations, which stand for the time that a person takes.
func (s *student) does(st lessonfile.Step) {
	s.t.Helper()
	for _, in := range st.Script {
		if in.Role != lessonfile.Act {
			s.types(in.Text)
			continue
		}
		if in.Within > 0 {
			s.asks(in.Text)
		}
		s.follows(lessonfile.Step{Script: []lessonfile.Instruction{in}})
	}
}

// TestFresh: whatever was done before, a lesson starts with the same logs, at the same ports, and without what the
// session knew about the old cluster.
func TestFresh(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := newPerson(t)
		asked := s.answers(true)
		env := s.session.Env
		addresses := env.Playground.Addresses()
		s.types("learn 2.1")
		first, id := s.logs(), s.clusterID()
		s.types("learn vanish; expect members contains n5")
		five := env.Playground.Addresses()
		s.types("load 50; transfer n2; kill n4; slow-disk n3 50ms")
		s.types("expect put city Oslo -if-absent fails; hold -pace 1s")
		s.types("learn 2.1")
		if got := s.logs(); got != first || s.clusterID() == id {
			t.Errorf("cluster %s after %s has the logs\n%s\nwant\n%s", s.clusterID(), id, got, first)
		}
		if got := env.Playground.Addresses(); !slices.Equal(got, addresses) {
			t.Errorf("the addresses are %q, want %q", got, addresses)
		}
		if got := env.State.Status(); !slices.Equal(got, []string{"learn 1/4"}) || env.State.FailedWrite.Load() != nil {
			t.Errorf("the prompt shows %q, and the failed write is %v", got, env.State.FailedWrite.Load())
		}
		s.types("expect faults == ''; expect check == linearizable")
		if events := s.asks("events"); strings.Contains(events, "n4") {
			t.Errorf("events of the old cluster:\n%s", events)
		}
		s.types("hold -pace 10ms; put city Oslo; learn vanish")
		if got := env.Playground.Addresses(); !slices.Equal(got, five) {
			t.Errorf("the addresses of five nodes are %q, want %q", got, five)
		}
		if strings.Contains(strings.Join(*asked, "\n"), "empty cluster") {
			t.Errorf("asked without a key of the user: %q", *asked)
		}
	})
}

// TestOwnKeys: keys of the user are deleted only after a yes, and never without a person.
func TestOwnKeys(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := newPerson(t)
		asked, id := s.answers(false), s.clusterID()
		s.types("put mine 1; put load/1 3; put load/abcdef/1 4; put photo holiday.jpg")
		s.types("kill n1; kill n2 -y; learn 1.3; expect get mine == 1")
		if len(*asked) != 1 || !strings.Contains((*asked)[0], "(load/1, mine, photo)") || s.clusterID() != id {
			t.Fatalf("after a no: asked %q, cluster %s, want %s", *asked, s.clusterID(), id)
		}
		asked = s.answers(true)
		s.inScript()
		s.types("learn 1.3; expect get mine == 1")
		s.atPrompt()
		s.types("learn 1.3; expect get mine fails with not-found; learn race; learn lock")
		if len(*asked) != 1 {
			t.Errorf("asked %q", *asked)
		}
	})
}

// TestKeyOfDemo: a lesson asks nothing about a key that has the value which the lesson itself writes.
func TestKeyOfDemo(t *testing.T) {
	asPerson(t, func(s *student) {
		asked := s.answers(true)
		s.types("put city Rome; learn 1.1; learn stop")
		if len(*asked) != 0 {
			s.t.Errorf("asked %q", *asked)
		}
		s.types("put city Rome; put city home; put pet cat; put capital Rome; learn 1.1")
		if len(*asked) != 1 || !strings.Contains((*asked)[0], "(capital, city)") {
			s.t.Errorf("asked %q", *asked)
		}
	})
}

// TestKeptData: a playground whose directory was named is repaired, also to five nodes and back.
func TestKeptData(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := newStudent(t)
		s.atPrompt()
		id := s.clusterID()
		s.types("learn vanish; expect members contains n5; learn move; learn skip; learn stop; expect leader == n1")
		s.types(`expect members matches '\An1\s.*\nn2\s.*\nn3\s.*\z'; expect get city == Rome`)
		if s.clusterID() != id {
			t.Error("the cluster was replaced")
		}
	})
}

// TestPreparationsInLaterTerms starts the lessons that prepare an election, on a cluster that has had elections before.
func TestPreparationsInLaterTerms(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := newStudent(t)
		s.atPrompt()
		s.types("transfer n2")
		for _, name := range []string{"log-repair", "old-log", "own-term"} {
			s.types("learn " + name)
			if p := ProgressOf(s.session.Env.State); p.Name != name {
				t.Errorf("the lesson is %q, want %s", p.Name, name)
			}
		}
	})
}

// TestCourse takes all lessons in their order: each on a fresh cluster, and all on one that is repaired.
func TestCourse(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	for kind, start := range map[string]func(*testing.T) *student{"fresh": newPerson, "repaired": newStudent} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			s := start(t)
			s.atPrompt()
			for _, name := range order {
				if kind == "repaired" && named(name).bind(s.session.Env, nil).destroys() {
					s.types("expect learn " + name + " fails")
					continue
				}
				s.types("learn next")
				if p := ProgressOf(s.session.Env.State); p.Name != name {
					t.Fatalf("learn next starts %s, want %s", p.Name, name)
				}
				s.takes()
				s.saw(shows[name]...)
				s.printed.Reset()
			}
		})
	}
}

var (
	starts     = flag.Int("starts", 2, "how often TestStarts starts each lesson")
	hardStarts = flag.Int("hard-starts", 2, "how often TestStarts starts the lessons with long preparations")
)

// TestStarts starts each lesson several times, in real time. It begins with the same logs each time. `make lessons`
// runs it on a busy machine.
func TestStarts(t *testing.T) {
	testsched.Long(t)
	testsched.Spread()
	for _, l := range all() {
		t.Run(l.Name, func(t *testing.T) {
			s, times, first := newPerson(t), *starts, ""
			hard := slices.Contains([]string{"log-repair", "old-log", "own-term", "lost-write", "false-log"}, l.Name)
			if hard {
				times = *hardStarts
			}
			for i := range times {
				s.atPrompt()
				s.types("learn " + l.Name)
				if l.Challenge == nil && !hard { // a follower may still lack the last write of the preparation
					s.types("expect diff succeeds within 30s")
				}
				logs := s.logs()
				if i == 0 {
					first = logs
				}
				if logs != first {
					t.Fatalf("start %d has the logs\n%s\nthe first one had\n%s", i+1, logs, first)
				}
				if hard { // the steps depend on the messages that are held, too
					s.takes()
				}
			}
		})
	}
}
