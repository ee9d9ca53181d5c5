//go:build slow

package lessons

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/internal/words"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	"kv/proto/fault"
	"kv/repl/lessons/lessonfile"
)

var (
	liars       = flag.Int("liars", 1, "how many seeds TestRandomLies tries")
	runs        = flag.Int("runs", 1, "how often TestSameEnd takes each of its lessons at each speed")
	readingTime = flag.Duration("reading", 2*time.Second, "how long its slow reader waits before each command")
)

// TestRandomLies: whatever is typed while nodes lie, each command ends, and a lesson can be taken afterwards. The nodes
// have small segments and take many snapshots, so that their disks lie about those, too.
func TestRandomLies(t *testing.T) {
	t.Parallel()
	for seed := range uint64(*liars) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				s := newPersonOn(t, func(c *node.Config) {
					c.Network = testsched.TCP(t).Network
					c.SegmentBytes, c.SnapshotBytes, c.TrailingEntries = 256<<10, 256<<10, 8
				}, client.WithDialOptions(testsched.DialOption(t)))
				random := rand.New(rand.NewPCG(seed, 0))
				s.types("set large " + strings.Repeat("x", 96<<10))
				for range 10 {
					s.survives(randomLine(random))
					time.Sleep(time.Duration(random.IntN(1500)) * time.Millisecond)
				}
				s.survives("lie n1 disk")
				s.startsAll()
				s.survives("why; timeline; log; check")
				t.Log("damage:", s.damage())
				s.types("learn election")
				s.takes()
			})
		})
	}
}

// randomLines are what TestRandomLies types. A, B and C are the three nodes in a random order. Single commands rarely
// add up to damage, so the first lines are the scenes that do it, and a command of any line may be left out.
var randomLines = []string{
	"start all; kill C; lie B disk; WRITE; kill A B; start B C; get city; start A",
	"start all; kill C; lie C log; WRITE; kill A B; start B C; get city; start A",
	"lie A disk; lie B disk; lie C disk; transfer A; WRITE; kill all; start all; WRITE",
	"start all; lie B disk; transfer A; isolate A; WRITE; kill B; start B; heal; WRITE",
	"lie B disk; kill all; hold A C; start all; elect A; kill B; start B; elect C; WRITE; release",
	"lie A disk", "lie A log", "heal", "heal A", "WRITE", "snapshot A", "kill A", "start all", "restart A",
	"pause A; WRITE; resume A", "fail-disk A; WRITE; heal A", "kill A; wipe A; remove A; add A",
	"why; timeline; log; log A; check; health",
}

// randomLine returns one of randomLines for random nodes. Its writes fill a segment and cause a snapshot at times.
func randomLine(random *rand.Rand) string {
	write := fmt.Sprint("put city ", random.IntN(1000)) + strings.Repeat("; put large $large", 2*random.IntN(3))
	n := random.Perm(lessonfile.UsualSize)
	fill := strings.NewReplacer("WRITE", write, "A", nodes[n[0]], "B", nodes[n[1]], "C", nodes[n[2]])
	commands := strings.Split(fill.Replace(randomLines[random.IntN(len(randomLines))]), "; ")
	return strings.Join(slices.DeleteFunc(commands, func(string) bool { return random.IntN(12) == 0 }), "; ")
}

// survives runs the commands of a line, which may fail but have to end.
func (s *student) survives(line string) {
	s.t.Helper()
	for typed := range strings.SplitSeq(line, "; ") {
		// `add` waits for a leader until Ctrl-C, and so does any command for messages that are held.
		mayWait := strings.HasPrefix(typed, "add") || s.session.Env.Playground.Network().Clock().Paused()
		limit := time.Minute
		if mayWait {
			limit = 5 * time.Second
		}
		// The limit is a Ctrl-C. A deadline would replace the client's own timeout, which has to end the command.
		ctx, cancel := context.WithCancel(s.t.Context())
		interrupt := time.AfterFunc(limit, cancel)
		fmt.Fprintln(&s.printed, ">", typed)
		s.session.Run(ctx, typed)
		if !interrupt.Stop() && !mayWait {
			s.t.Fatalf("%s has not ended\n%s", typed, &s.printed)
		}
		cancel()
	}
}

// startsAll fails unless all nodes can be killed and started again. A disk that lies goes back to an earlier state, so
// its node never finds the files damaged. It may only find that it has diverged, or was removed.
func (s *student) startsAll() {
	s.t.Helper()
	p := s.session.Env.Playground
	for _, f := range p.Faults() {
		if f.Kind != fault.Lie {
			p.End(f)
		}
	}
	for _, name := range p.Names() {
		for _, act := range []func(context.Context, string) error{p.Kill, p.Start} {
			if err := act(s.t.Context(), name); err != nil && !errors.As(err, new(*playground.StateError)) {
				s.t.Fatalf("%v\n%s", err, &s.printed)
			}
		}
	}
}

// TestSameEnd: the lessons that depend on an order of messages and crashes do the same damage each time, however long
// the reader waits between the steps, and keep it until they are left. `make lies` runs it.
func TestSameEnd(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]struct{ damage, answer string }{
		"mid-write":  {"", `(?m)^Oslo$`},
		"lost-write": {"committed-lost by n3", "The likely cause is `lie n3 disk`"},
		"lost-vote":  {"two-leaders by n1", `the term has two leaders`},
		"false-log":  {"committed-lost by n3, diverged by n1", `lastLogIndex 1000\d+`},
	} {
		for _, reading := range []time.Duration{0, *readingTime} {
			for i := range *runs {
				t.Run(fmt.Sprint(name, "/", reading, "/", i), func(t *testing.T) {
					t.Parallel()
					testsched.Virtual(t, func(t *testing.T) {
						s := newPerson(t)
						asked := s.answers(true)
						s.types("learn " + name)
						if got := s.takesSlowly(reading); got != want.damage {
							t.Errorf("the damage is %q, want %q\n%s", got, want.damage, &s.printed)
						}
						s.saw(want.answer)
						if got := s.damage(); got != want.damage {
							t.Errorf("beside the conclusion, the damage is %q, want %q", got, want.damage)
						}
						*asked = nil
						began := time.Now()
						s.types("learn 1.2; expect faults == ''; put after 1")
						if took := time.Since(began); len(*asked) > 0 || took >= catchUpTimeout {
							t.Errorf("the next lesson has asked %q, and taken %v", *asked, took)
						}
						if lies := s.session.Env.Playground.Lies(); len(lies) > 0 {
							t.Errorf("the cluster was not replaced after %v", lies)
						}
					})
				})
			}
		}
	}
}

// takesSlowly takes the current lesson, and waits before each command. It returns the damage before the last step.
func (s *student) takesSlowly(reading time.Duration) string {
	s.t.Helper()
	l := s.lesson()
	damage := ""
	for i, st := range l.Steps {
		s.awaits(l.task(i))
		damage = s.damage()
		if st.Prediction != nil {
			time.Sleep(reading)
			s.types(lessonfile.AnswerWith(0))
		}
		for _, in := range st.With(lessonfile.Act) {
			time.Sleep(reading + time.Millisecond) // `check` takes commands at one instant for concurrent
			if s.progress().Step != i+1 {
				s.t.Fatalf("step %d is done before %s has run\n%s", i+1, in.Command, &s.printed)
			}
			s.follows(lessonfile.Step{Script: []lessonfile.Instruction{in}})
		}
	}
	s.awaits(l.closing())
	return damage
}

// damage returns the kinds of damage that lies have done, with their nodes.
func (s *student) damage() string {
	var all []string
	for _, e := range s.session.Env.Playground.Damage() {
		all = append(all, words.Enum(e.Kind)+" by "+e.Peer)
	}
	return strings.Join(all, ", ")
}
