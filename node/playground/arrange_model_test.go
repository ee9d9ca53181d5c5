package playground

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"kv/node/nodetest/testsched"
)

var modelSeed = flag.Uint64("model-seed", 0, "the seed of the first history of the model of Raft; 0 for a random one")

// firstModelSeed returns the seed of a test's first history. Those of the other histories count up from it.
func firstModelSeed(t *testing.T) uint64 {
	seed := *modelSeed
	if seed == 0 {
		seed = 1 + uint64(rand.Uint32())
	}
	t.Logf("-model-seed %d", seed)
	return seed
}

// modelCase returns the model after the history of a seed, and a candidate.
func modelCase(seed uint64) (m *model, candidate int) {
	random := rand.New(rand.NewPCG(seed, 0))
	m = randomHistory(random)
	return m, random.IntN(len(m.nodes))
}

// traitsOf returns what makes a case worth testing.
func traitsOf(m *model, candidate int) map[string]bool {
	_, wins := m.election(candidate)
	lacksCommitted := func(log []uint64) bool { return len(log) < len(m.committed) }
	return map[string]bool{
		"two logs conflict":              m.hasConflict(),
		"the candidate wins":             wins,
		"the candidate loses":            !wins,
		"entries were overwritten":       m.overwrote,
		"a stale leader wrote":           m.staleLeaderWrote,
		"a node lacks committed entries": slices.ContainsFunc(m.logs(), lacksCommitted),
	}
}

// checkTraits fails the test if the cases of some seeds are too dull to prove anything.
func checkTraits(t *testing.T, first uint64, cases int) {
	counts := map[string]int{}
	for seed := first; seed < first+uint64(cases); seed++ {
		for trait, has := range traitsOf(modelCase(seed)) {
			if has {
				counts[trait]++
			}
		}
	}
	for trait := range traitsOf(modelCase(first)) {
		count := counts[trait]
		t.Logf("%s in %d of %d cases", trait, count, cases)
		if count < cases/10 {
			t.Errorf("%s in less than a tenth of the cases", trait)
		}
	}
}

// Logs that Raft has led to are neither refused nor warned of.
func TestModelLogsAreAccepted(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	first, cases := firstModelSeed(t), testsched.Size(t, 3000, 50_000)
	for seed := first; seed < first+uint64(cases); seed++ {
		m, _ := modelCase(seed)
		a := Arrangement{Logs: m.logs()}
		if err := a.check(); err != nil || a.Warning() != "" {
			t.Fatalf("seed %d, logs %v: error %v, warning %q", seed, a.Logs, err, a.Warning())
		}
	}
	checkTraits(t, first, 1000)
}

// Real nodes start on the logs of the model, vote as the model does, and keep what it has committed.
func TestModelAgreesWithNodes(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	first, cases := firstModelSeed(t), testsched.Size(t, 8, 500)
	if testsched.IsLong() {
		checkTraits(t, first, cases)
	}
	for seed := first; seed < first+uint64(cases); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			testsched.Virtual(t, func(t *testing.T) { compareWithModel(t, seed) })
		})
	}
}

func compareWithModel(t *testing.T, seed uint64) {
	m, candidate := modelCase(seed)
	t.Logf("logs %v, committed %v, candidate %s", m.logs(), m.committed, allNames[candidate])
	h := arranged(t, Arrangement{Logs: m.logs(), PaperRules: true})

	granted, wins := m.election(candidate)
	var want []string
	for i := range granted {
		if granted[i] {
			want = append(want, allNames[i])
		}
	}
	if votes, won := h.election(allNames[candidate]); !slices.Equal(votes, want) || won != wins {
		t.Fatalf("it has the votes %v and wins: %t; in the model %v and %t", votes, won, want, wins)
	}

	h.release()
	log := agreedLog(t, h.c)
	if len(log) < len(m.committed) || !slices.Equal(log[:len(m.committed)], m.committed) {
		t.Fatalf("all nodes have the log %v", log)
	}
	cl := dial(t, h.c)
	for i := 1; i < len(m.committed); i++ {
		get(t, cl, fmt.Sprint("e", i+1), fmt.Sprint("t", m.committed[i]))
	}
}
