package lessons

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/node"
	"kv/node/playground"
	"kv/node/testsched"
	"kv/proto/fault"
	"kv/proto/words"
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
				s.session.Env.Confirm = func(string) bool { return true }
				random := rand.New(rand.NewPCG(seed, 0))
				s.types("set large " + strings.Repeat("x", 48<<10))
				for range 50 {
					s.survives(randomCommand(random))
					time.Sleep(time.Duration(random.IntN(1500)) * time.Millisecond)
				}
				s.survives("lie n1 disk")
				s.startsAll()
				t.Log("damage:", s.session.Env.Playground.Damage())
				s.types("learn election")
				s.takes()
			})
		})
	}
}

func randomCommand(random *rand.Rand) string {
	commands := []string{
		"lie NODE disk", "lie NODE disk", "lie NODE log", "heal", "heal NODE", "put city CITY", "put city CITY",
		"put a $large; put b $large; put c $large", "put a $large; put b $large; put c $large", "snapshot NODE",
		"kill NODE", "kill NODE; start all", "kill all; start NODE; start NODE", "kill all; start all", "start all",
		"start all", "restart NODE", "pause NODE", "isolate NODE", "transfer NODE", "fail-disk NODE",
		"hold; elect NODE; deliver -n 4", "release", "add", "remove NODE", "wipe NODE; remove NODE; add NODE",
		"get city", "why", "timeline", "log", "log NODE", "check", "health",
	}
	line := strings.ReplaceAll(commands[random.IntN(len(commands))], "CITY", fmt.Sprint(random.IntN(1000)))
	name := nodes[random.IntN(usualSize)]
	for strings.Contains(line, "NODE") {
		line = strings.Replace(line, "NODE", name, 1)
		if strings.HasPrefix(line, "kill all") {
			name = nodes[random.IntN(usualSize)]
		}
	}
	return line
}

// survives runs the commands of a line, which may fail but have to end.
func (s *student) survives(line string) {
	s.t.Helper()
	for typed := range strings.SplitSeq(line, "; ") {
		limit, mayWait := time.Minute, strings.HasPrefix(typed, "add")
		if mayWait { // for a leader, until Ctrl-C
			limit = 5 * time.Second
		}
		ctx, cancel := context.WithTimeout(s.t.Context(), limit)
		fmt.Fprintln(&s.printed, ">", typed)
		s.session.Run(ctx, typed)
		if ctx.Err() != nil && !mayWait {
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

// TestSameEnd: the lessons that depend on an order of messages and crashes do the same damage each time, however long the
// reader waits between the steps, and leave a healthy cluster. `make lies` runs it.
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
						s.types("learn " + name)
						if got := s.takesSlowly(reading); got != want.damage {
							t.Errorf("the damage is %q, want %q\n%s", got, want.damage, &s.printed)
						}
						s.saw(want.answer)
						s.types("expect faults == ''; put after 1")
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
	var damage []string
	for i, st := range l.steps {
		s.awaits(l.task(i))
		damage = nil
		for _, e := range s.session.Env.Playground.Damage() {
			damage = append(damage, words.Enum(e.Kind)+" by "+e.Peer)
		}
		if st.prediction != nil {
			time.Sleep(reading)
			s.types(answerWith(0))
		}
		for _, in := range st.with(act) {
			time.Sleep(reading + time.Millisecond) // in virtual time, `check` takes commands at one instant for concurrent
			if s.progress().Step != i+1 {
				s.t.Fatalf("step %d is done before %s has run\n%s", i+1, in.command, &s.printed)
			}
			s.follows(step{script: []instruction{in}})
		}
	}
	s.awaits(l.closing())
	return strings.Join(damage, ", ")
}
