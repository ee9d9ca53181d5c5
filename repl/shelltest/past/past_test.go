//go:build slow

package past

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
)

// This file plays the runs, and compares kv with the record after each step.

var (
	runs      = flag.Int("runs", 4, "the number of runs")
	firstSeed = flag.Uint64("seed", 1, "the seed of the first run; each further run takes the next one")
)

const stepsInRun = 120

func TestMain(m *testing.M) {
	testsched.SkipSyncs()
	testsched.CollectLess()
	os.Exit(m.Run())
}

func TestPast(t *testing.T) {
	for i := range uint64(*runs) {
		seed := *firstSeed + i
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) { play(t, seed) })
		})
	}
}

// run is a cluster on which users take random steps.
type run struct {
	t       *testing.T
	random  *rand.Rand
	cluster *cluster
	record  *record
	began   time.Time
	ends    map[time.Duration]bool // see reserveEnd
	log     []string
}

func play(t *testing.T, seed uint64) {
	isSecured := seed%4 != 0
	r := &run{
		t: t, random: rand.New(rand.NewPCG(seed, 0)), cluster: startCluster(t, isSecured),
		record: &record{
			isSecured: isSecured, keys: keys{},
			lastChange: make(map[*user]uint64), granted: make(map[readable]uint64),
			erased: make(map[string]uint64),
		},
		began: time.Now(), ends: make(map[time.Duration]bool),
	}
	defer func() {
		if t.Failed() || testing.Verbose() {
			t.Logf("make past RUNS=1 SEED=%d repeats this run:\n%s", seed, strings.Join(r.log, "\n"))
		}
	}()
	var weighted []func(*run, *user)
	for _, s := range steps {
		weighted = append(weighted, slices.Repeat([]func(*run, *user){s.take}, s.share)...)
	}
	r.wait(nil) // so that no lease ends at the time 0, which stands for never
	for range stepsInRun {
		r.record.moments = append(r.record.moments, moment{r.cluster.revision(), maps.Clone(r.record.keys)})
		r.oneOf(weighted)(r, r.oneOf(users))
		r.compareStore()
	}
}

func (r *run) oneOf[T any](all []T) T { return all[r.random.IntN(len(all))] }

// recent returns one of the last few elements, and at times an older one.
func (r *run) recent[T any](all []T) T {
	reach := r.oneOf([]int{3, 6, 12, len(all)})
	return r.oneOf(all[max(len(all)-reach, 0):])
}

func (r *run) logf(format string, args ...any) { r.log = append(r.log, fmt.Sprintf(format, args...)) }

// do runs a line, and logs it with its answer.
func (r *run) do(u *user, line string) answer {
	a := r.cluster.run(u, line)
	r.logf("%s> %s", u.name, line)
	for text := range strings.Lines(a.out + "\n" + a.errors) {
		if text != "\n" {
			r.logf("      %s", strings.TrimSpace(text))
		}
	}
	return a
}

// succeed runs a line that is no write of keys, and returns its output.
func (r *run) succeed(u *user, line string) string {
	a := r.do(u, line)
	if a.code != exitDone {
		r.t.Fatalf("%s: exit code %d", line, a.code)
	}
	return a.out
}

// expect runs a line, judges its exit code and the keys that it names, and records what it must have written.
func (r *run) expect(u *user, line string, want outcome) answer {
	before := r.cluster.revision()
	a := r.do(u, line)
	if a.code != want.code {
		r.t.Errorf("%s: the exit code is %d, but must be %d", line, a.code, want.code)
	}
	isUnnamed := func(key string) bool { // a refusal may give an erased key as its cause, which is not left out
		return !strings.Contains(strings.ReplaceAll(a.errors, `"`+key+`" were erased`, ""), key)
	}
	named := slices.DeleteFunc(slices.Clone(keyNames), isUnnamed)
	if !slices.Equal(named, slices.Sorted(slices.Values(want.named))) {
		r.t.Errorf("%s: it names the keys %v, but must name %v", line, named, want.named)
	}
	wantRevision := before
	if len(want.writes) > 0 {
		wantRevision++
		r.record.write(wantRevision, u, want.writes)
		r.logf("      # revision %d: %v", wantRevision, want.writes)
	}
	if got := r.cluster.revision(); got != wantRevision {
		r.t.Errorf("%s: the store is at revision %d, but must be at %d", line, got, wantRevision)
	}
	return a
}

// expectPlan is expect for a command that changes many keys. A script gives its output to `undo`, so that output must
// be the revision that the command has written, or empty.
func (r *run) expectPlan(u *user, line string, want outcome) {
	a, written := r.expect(u, line, want), ""
	if len(want.writes) > 0 && want.code == exitDone {
		written = fmt.Sprint(r.cluster.revision())
	}
	if a.out != written {
		r.t.Errorf("%s: it prints %q, but must print %q", line, a.out, written)
	}
}

// compareStore compares the keys and the granted leases with the record. It ends the run after any failure, because
// the record is of no use then.
func (r *run) compareStore() {
	ends := make(map[uint64]time.Duration)
	for id, left := range r.cluster.leases() {
		ends[id] = (time.Since(r.began) + left).Round(tick / 2)
	}
	granted := make(map[uint64]*lease)
	for _, l := range r.record.leases {
		granted[l.id] = l
		got, isLiving := ends[l.id]
		if isLiving != (l.ends > r.record.now) || (isLiving && got != l.ends) {
			r.t.Errorf("lease %d ends at %v, where 0s means that it has ended, but must end at %v", l.id, got, l.ends)
		}
	}
	stored := keys{}
	for _, k := range r.cluster.keys() {
		s := state{value: k.Value, lease: granted[k.Lease]}
		if s.lease == nil {
			s.expires = ends[k.Lease]
		}
		stored[k.Key] = s
	}
	if !maps.Equal(stored, r.record.keys) {
		r.t.Errorf("the keys are\n%v, but must be\n%v", stored, r.record.keys)
	}
	if r.t.Failed() {
		r.t.FailNow()
	}
}
