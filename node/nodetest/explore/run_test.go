package explore

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"kv/node"
	"kv/node/nodetest/testcluster"
	"kv/node/playground/memnet"
)

// run is a cluster of real nodes on a network in memory, in virtual time.
type run struct {
	scenario
	ctx     context.Context
	dir     string
	network *memnet.Network
	story   story
	witness *witness
	tasks   sync.WaitGroup
	lockers lockers

	degraded    string // the machine in the scenario's condition, "" for none
	copiesDisks bool   // see considerCopy
	hasWatchers bool
	maxVersion  uint32   // of new machines
	peers       []string // the -peers of all machines; nil for none
	secret      string   // the file of their -secret
	history     int      // their -history-revisions; 0 for the default

	mu       sync.Mutex // guards what follows, the machines and their processes
	random   *rand.Rand
	machines map[string]*machine
	replaced []string        // names that a lost machine has had
	ca       *testcluster.CA // the external one
	lastIP   netip.Addr
	dns      dns
	loss     loss
	trigger  *trigger
	barriers []*barrier

	commitSent   map[string]uint64 // the highest commit index by the ID of its receiver
	puts         int
	lastLeader   string   // the sender of the last append
	acknowledged []string // the keys that clients have written or read
	era          int      // how often a cluster was given up; see forgetCluster
	hasReaders   bool
	lastRead     time.Time          // when a read last began
	ledgers      map[string]*ledger // by the IDs of their clusters
	grants       int
	clientRandom *rand.Rand
	histories
	facts      map[fact]string
	violations map[violation]string
}

// perform calls script with a new run, and fails the test with the run's story if it has broken a rule.
func perform(t *testing.T, s scenario, repeat string, script func(*run)) {
	t.Helper()
	dir, err := os.MkdirTemp("", "kv-explore-")
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	// A wait for a sync.Mutex whose holder sleeps stops virtual time for good; see wait.Mutex.
	defer time.AfterFunc(5*time.Minute, func() { panic("this run hangs: " + repeat) }).Stop()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		r := newRun(ctx, s, dir)
		script(r)
		r.disarm()
		r.stopLockers()
		r.checkLedgers()
		if !r.hasPast() { // the witness knows only one history
			r.checkStory()
		}
		story := r.story.String()
		r.lose(r.names()...)
		cancel()
		r.tasks.Wait()
		time.Sleep(time.Minute) // a goroutine that is left then fails the test
		if len(r.violations) > 0 || *showLogs {
			t.Logf("%s\n%s", s, story)
		}
		for _, v := range slices.Sorted(maps.Keys(r.violations)) {
			t.Errorf("%s: %s\nrepeat it with: %s", v, r.violations[v], repeat)
		}
	})
}

func newRun(ctx context.Context, s scenario, dir string) *run {
	r := &run{
		scenario: s, ctx: ctx, dir: dir, network: memnet.New(), story: story{began: time.Now()},
		witness:      newWitness(),
		random:       rand.New(rand.NewPCG(s.seed, 0)),
		machines:     make(map[string]*machine),
		lastIP:       netip.MustParseAddr("127.0.0.0"),
		commitSent:   make(map[string]uint64),
		ledgers:      make(map[string]*ledger),
		clientRandom: rand.New(rand.NewPCG(s.seed, 2)),
		facts:        make(map[fact]string),
		violations:   make(map[violation]string),
	}
	// Members that are far apart have pipelines, and near ones do not.
	latency := []time.Duration{50 * time.Microsecond, 200 * time.Microsecond, 3 * time.Millisecond}[s.seed%3]
	jitter := rand.New(rand.NewPCG(s.seed, 1))
	r.network.SetLatency(func(_, _ netip.Addr) time.Duration {
		return latency + time.Duration(jitter.Int64N(int64(latency)))
	})
	return r
}

// explore runs the scenario's procedure with its faults, and returns how many steps came before the first one.
func (r *run) explore() (steps int) {
	r.copiesDisks = faults[r.fault].needsCopies
	r.history = []int{2, 6}[r.seed/4%2] // so short that the leader compacts during the run
	r.startReaders()
	r.startWatchers()
	if !r.setUp() {
		return 0
	}
	if !procedures[r.procedure].founds {
		r.prepareData()
	}
	r.degraded = r.weakest()
	repair := conditions[r.condition](r, r.degraded)
	attempt := procedures[r.procedure].begin(r)

	fault := faults[r.fault]
	faultsEnded := r.at(func(string) bool { steps++; return steps == r.scenario.step }, func() {
		r.startLockers()
		if fault.inject != nil {
			r.story.tell("FAULT %s at step %d", r.fault, steps)
			r.injectFaults()
		}
	})
	r.story.tell("PROCEDURE %s", r.procedure)
	r.tasks.Go(func() { r.put(r.leader()) })
	complete := attempt()
	if complete {
		r.put(r.leader()) // the first write in the new state belongs to the procedure
	}
	r.fire("", true)
	<-faultsEnded

	if r.peers != nil && r.fault == "remove" && r.remove(r.victim) { // a founder is needed even so
		r.wipe(r.victim)
	}
	if (r.procedure == "recover" || procedures[r.procedure].founds) && !complete { // nothing runs before it is
		complete = r.repeat(attempt)
	}
	if r.hasPast() {
		repair()
		r.checkHistories()
		return steps
	}
	// No procedure may cost the majority that the others had without the degraded member.
	if r.degraded != "" && !fault.destroys {
		r.expect(r.writes(patience), noWrite, "%s is still %s", r.degraded, r.condition)
	}
	r.story.tell("ALL FAULTS HAVE ENDED")
	repair()
	if r.fault == "lose" {
		if !r.writes(2*outage) && !r.hasMajority() { // in this order, since a new configuration may be on its way
			r.recoverBest()
			return steps
		}
		r.repeat(func() bool { return r.remove(r.victim) }) // another removal may have to wait for that
	}
	if fault.destroys && r.peers != nil && !r.repeat(func() bool { return r.init(r.names()...) }) && !r.hasMajority() {
		r.recoverBest()
		return steps
	}
	if r.checkEnd() && !fault.final && !complete {
		_ = r.expect(r.repeat(attempt), incomplete, "five more attempts have failed") && r.checkEnd()
	}
	return steps
}

// checkVictimCanLead makes the victim of the first fault the leader, and lets it bring a new member up to date.
func (r *run) checkVictimCanLead() {
	leader := r.node(r.leader())
	if r.hasPast() || leader == nil || !slices.Contains(leader.Voters(), r.victim) {
		return
	}
	r.story.tell("THE VICTIM LEADS")
	r.setDNS(dns{}) // with slow DNS, a join would outlast the operator's patience
	const newcomer = "n9"
	if !r.expect(r.repeat(func() bool { return r.transfer(r.victim) }), incomplete, "%s cannot lead", r.victim) {
		return
	}
	if r.expect(r.repeat(func() bool { return r.add(newcomer) }), incomplete, "no node can join under %s", r.victim) {
		r.checkEnd()
	}
}

// injectFaults injects the first fault now, and the second one at its step. It returns when both have ended.
func (r *run) injectFaults() {
	defer r.load(outage / 5)()
	defer r.churn(outage / 6)()
	defer r.greetLeaders()()
	if second := r.second; second.fault != "" {
		steps := 0
		inject := func() {
			r.story.tell("SECOND FAULT %s, %d steps later", second.fault, steps)
			faults[second.fault].inject(r, second.victim)
		}
		ended := r.at(func(string) bool { steps++; return steps >= second.step }, inject)
		defer func() {
			r.fire("", true)
			<-ended
		}()
	}
	faults[r.fault].inject(r, r.victim)
}

func (r *run) repeat(attempt func() bool) bool {
	for range 5 {
		if attempt() {
			return true
		}
		time.Sleep(time.Second)
	}
	return false
}

// recoverBest does what the manual says when the majority is lost: stop all, and recover the voter with the newest log.
func (r *run) recoverBest() {
	voters := slices.DeleteFunc(r.running(), func(n *node.Node) bool { return !slices.Contains(n.Voters(), n.Name()) })
	r.mu.Lock()
	kept := slices.Clone(r.acknowledged)
	r.mu.Unlock()
	if len(voters) == 0 {
		r.expect(len(kept) == 0 || !r.keepsMajority(), lostWrite, "no voter is left")
		return
	}
	best := slices.MaxFunc(voters, func(a, b *node.Node) int {
		return cmp.Compare(a.Stats().Status.GetLastLogIndex(), b.Stats().Status.GetLastLogIndex())
	}).Name()
	if !r.keepsMajority() {
		kept, _ = r.keys(best) // other writes may be lost
	}
	others := except(r.names(), best)
	r.lose(others...)
	resume := r.halt(sigkill, best)
	r.forgetCluster(kept)
	if r.expect(r.recoverFrom(best), incomplete, "%s cannot be recovered", best) {
		resume()
		for i := 0; r.peers != nil && i < len(others); i++ {
			r.newMachine(others[i]) // it joins by itself
		}
		r.checkEnd()
	}
}

// story is what has happened in a run. It is safe for concurrent use.
type story struct {
	began time.Time
	mu    sync.Mutex
	lines []string
}

func (s *story) tell(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lines = append(s.lines, fmt.Sprintf("%8.4f ", time.Since(s.began).Seconds())+fmt.Sprintf(format, args...))
}

// Write tells a line of a node's log.
func (s *story) Write(line []byte) (int, error) {
	s.tell("        %s", strings.TrimSpace(string(line)))
	return len(line), nil
}

// String returns the story from the beginning of the procedure on, or all of it if a rule was broken before.
func (s *story) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	has := func(word string) func(string) bool {
		return func(line string) bool { return strings.Contains(line, word) }
	}
	begin := slices.IndexFunc(s.lines, has("PROCEDURE"))
	if begin < 0 || slices.ContainsFunc(s.lines[:begin], has("VIOLATION")) {
		begin = 0
	}
	return strings.Join(s.lines[begin:], "\n")
}
