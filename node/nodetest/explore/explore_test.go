// Post-quantum key exchanges only cost time here.
//go:debug tlsmlkem=0

package explore

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
)

var (
	runs     = flag.Int("runs", 0, "how many runs to make (default 4, or 10 with KV_LONG)")
	seed     = flag.Uint64("seed", 1, "random seed of the sample")
	only     = flag.String("only", "", "make only runs with this `name`; fields that are * or missing are random, and the step may be 'all'")
	showLogs = flag.Bool("logs", false, "print the story of each run, with the logs of the nodes")
)

func TestMain(m *testing.M) {
	testsched.UseMemoryDir()
	testsched.SkipSyncs()
	debug.SetGCPercent(800) // the heap is small, and a run allocates much
	debug.SetTraceback("all")
	m.Run()
}

// scenario is what a run does. Its name has the fields in this order.
type scenario struct {
	procedure  string
	voters     int // at the start
	condition  string
	security   string // open, secured or external, which is secured with an external CA
	addressing string // ip or names
	interruption
	second interruption // zero for none; its step counts from the beginning of the first fault
	seed   uint64       // chooses latencies and the speed of the disks; an odd one begins with snapshots
}

// interruption is a fault in a scenario.
type interruption struct {
	fault, victim string
	step          int // at which the fault begins; after the procedure, or the first fault, if that has fewer
}

const maxVoters = 5

func (s scenario) secured() bool { return s.security != "open" }
func (s scenario) named() bool   { return s.addressing == "names" }

func (s scenario) String() string {
	name := fmt.Sprintf("%s/%d/%s/%s/%s/%s/%s/%d/%d",
		s.procedure, s.voters, s.condition, s.security, s.addressing, s.fault, s.victim, s.step, s.seed)
	if s.second.fault != "" {
		name += fmt.Sprintf("/%s/%s/%d", s.second.fault, s.second.victim, s.second.step)
	}
	return name
}

// weakest returns the machine that is in the scenario's condition, "" if it is healthy or none can be: the others must
// be a majority.
func (s scenario) weakest() string {
	switch {
	case s.condition == "healthy" || procedures[s.procedure].founds || s.procedure == "recover":
		return ""
	case s.condition == "starved" && procedures[s.procedure].adds:
		return nth(s.voters + 1)
	case s.voters < 3 || s.voters < maxVoters && slices.Contains([]string{"replace", "snapshot", "return-empty", "first-returns-empty"}, s.procedure): // another is down, too
		return ""
	default:
		return nth(s.voters)
	}
}

// pattern is the name of a run in which fields may be left to chance.
type pattern struct {
	fields []string
	random *rand.Rand
}

// choose returns a field of the pattern, or one of the choices.
func (p pattern) choose(field int, choices []string) string {
	if field < len(p.fields) && p.fields[field] != "*" && p.fields[field] != "" {
		return p.fields[field]
	}
	return choices[p.random.IntN(len(choices))]
}

// number returns a field of the pattern, or the number that chance has chosen. It is 0 for a field that is no number.
func (p pattern) number(field, chosen int) int {
	n, _ := strconv.Atoi(p.choose(field, []string{strconv.Itoa(chosen)}))
	return n
}

// cluster chooses a scenario without a fault, and reports whether it is valid.
func (p pattern) cluster() (scenario, bool) {
	s := scenario{
		procedure:    p.choose(0, slices.Sorted(maps.Keys(procedures))),
		voters:       p.number(1, []int{1, 2, 2, 3, 3, 3, 4, maxVoters, maxVoters}[p.random.IntN(9)]),
		condition:    p.choose(2, []string{"healthy", "healthy", "down", "down", "hung", "starved"}),
		security:     p.choose(3, []string{"open", "open", "secured", "secured", "external"}),
		addressing:   p.choose(4, []string{"ip", "names"}),
		interruption: interruption{fault: "none", victim: "-"},
		seed:         uint64(p.number(8, p.random.IntN(1000))),
	}
	procedure, known := procedures[s.procedure]
	known = known && (s.named() || !procedure.peers)
	if len(p.fields) > 5 && faults[p.fields[5]].returnsPast {
		known = known && len(s.suitable(p.fields[5:6])) > 0
	}
	return s, known && s.voters >= procedure.minVoters && (s.condition == "healthy" || conditions[s.condition] != nil && s.weakest() != "")
}

// interrupt adds a fault at one of the steps to a scenario, and to every third scenario a second fault.
func (p pattern) interrupt(s scenario, steps int) scenario {
	victims := []string{"n1", nth(min(s.voters, 2)), nth(1 + p.random.IntN(s.voters))} // procedures are about the first two
	if procedures[s.procedure].adds {
		victims = append(victims, nth(s.voters+1))
	}
	s.fault, s.victim = p.choose(5, s.suitable(slices.Sorted(maps.Keys(faults)))), p.choose(6, victims)
	s.step = p.number(7, 1+p.random.IntN(max(steps, 1)))
	const secondField = 9
	endsWithSeed := len(p.fields) == secondField // the name of a run with one fault
	if len(p.fields) > secondField || (!endsWithSeed && p.random.IntN(3) == 0) {
		s.second.fault, s.second.victim = p.choose(secondField, s.suitable(secondFaults)), p.choose(10, victims)
		s.second.step = p.number(11, 1+p.random.IntN(1<<p.random.IntN(7))) // often early, while the first fault lasts
	}
	return s
}

// suitable returns those of some faults that a scenario can have, each as often as it has chances.
func (s scenario) suitable(names []string) (choices []string) {
	peers := procedures[s.procedure].peers
	for _, name := range names {
		switch f := faults[name]; {
		case f.needsNames && !s.named(), f.needsPeers && !peers, f.excludesPeers && peers, s.voters < f.minVoters:
		case f.returnsPast && !s.hasOldDisks():
		default:
			choices = append(choices, slices.Repeat([]string{name}, 1+f.extraChances)...)
		}
	}
	return choices
}

// runsPerCluster is how many runs share the count of the steps, for which the first one has no fault.
const runsPerCluster = 10

// TestExplore makes a random sample of all runs.
func TestExplore(t *testing.T) {
	t.Parallel()
	total := cmp.Or(*runs, testsched.Size(t, 4, runsPerCluster))
	for i := 0; i*runsPerCluster < total; i++ {
		p := pattern{strings.Split(*only, "/"), rand.New(rand.NewPCG(*seed, uint64(i)))}
		cluster, valid := p.cluster()
		for tries := 0; !valid; tries++ {
			if cluster, valid = p.cluster(); tries == 1000 {
				t.Fatalf("no run has the name %q", *only)
			}
		}
		t.Run(strconv.Itoa(i), func(t *testing.T) {
			t.Parallel()
			steps := explore(t, cluster)
			count, each := min(runsPerCluster, total-i*runsPerCluster)-1, p.choose(7, []string{""}) == "all"
			if each {
				count = steps
			}
			for step := 1; step <= count; step++ {
				s := p.interrupt(cluster, steps)
				if each {
					s.step = step
				}
				explore(t, s)
			}
		})
	}
}

// explore makes a run, and returns how many steps came before its fault.
func explore(t *testing.T, s scenario) (steps int) {
	t.Run(strings.ReplaceAll(s.String(), "/", ","), func(t *testing.T) {
		if _, known := faults[s.fault]; !known && s.fault != "none" {
			t.Fatalf("%q is not a fault", s.fault)
		}
		if s.second.fault != "" && !slices.Contains(secondFaults, s.second.fault) {
			t.Fatalf("%q cannot be a second fault; these can: %s", s.second.fault, secondFaults)
		}
		repeat := "go test ./node/nodetest/explore -run Explore -runs 10 -only " + s.String()
		perform(t, s, repeat, func(r *run) {
			steps = r.explore()
			r.checkVictimCanLead()
		})
	})
	return steps
}

// TestRareStories makes runs in which events or the timeline said something false, and which a sample seldom has.
func TestRareStories(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for _, name := range []string{
		"transfer/3/starved/open/names/stall/n2/7/910",          // a candidate's disk hangs between two requests
		"remove-leader/5/starved/external/names/stop/n2/53/366", // it is shut down between them
		"election/2/healthy/external/names/stall/n1/43/684",     // a leader regains its majority without an election
		"transfer/3/hung/open/names/exit/n2/7/465",              // a term begins without a request for votes
		// An election waits behind an append.
		"remove-leader/3/starved/open/names/stall/n2/11/50/pause/n1/7",
	} {
		exploreNamed(t, name)
	}
}

// TestPastReturns makes one run for each way in which the past returns.
func TestPastReturns(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for _, name := range []string{
		"transfer/3/healthy/open/ip/old-disk/n1/31/3", // the copy is from when n1 was the only voter
		"transfer/3/healthy/open/ip/old-majority-unseen/n2/31/4",
		"transfer/3/healthy/open/ip/give-up/n3/31/4",
		"join-by-snapshot/4/healthy/open/ip/old-majority-unseen/n2/95/503", // a learner has the last copy of a write
		// n2 forwards a put on its stream to n1, which has returned as the only voter.
		"join-by-snapshot/3/down/open/names/old-disk/n1/105/533",
	} {
		exploreNamed(t, name)
	}
}

// exploreNamed makes the run that has a name.
func exploreNamed(t *testing.T, name string) {
	p := pattern{strings.Split(name, "/"), rand.New(rand.NewPCG(*seed, 0))}
	cluster, _ := p.cluster()
	explore(t, p.interrupt(cluster, 0))
}
