package chaos

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"kv/proto/fault"
)

// step is a fault in a plan.
type step struct {
	kind     kind
	at       time.Duration // since the beginning of the plan
	lasts    time.Duration
	targets  []string // nodes, or leader
	severity float64  // 0 to 1

	// While the step is active:
	active bool
	nodes  []string      // the targets
	faults []fault.Fault // that it has injected
	text   string        // for people
}

// between returns a duration that grows with the severity.
func (s *step) between(least, most time.Duration) time.Duration {
	return (least + time.Duration(s.severity*float64(most-least))).Round(time.Millisecond)
}

// describe returns the fault as a command.
func (s *step) describe() string {
	if len(s.faults) == 1 && s.kind.help == "" {
		return s.faults[0].String()
	}
	words := append([]string{s.kind.name}, s.nodes...)
	if len(s.faults) > 0 {
		if f := s.faults[0]; f.Delay > 0 {
			words = append(words, f.Delay.String())
		} else if f.Percent > 0 {
			words = append(words, fmt.Sprintf("%g%%", f.Percent))
		} else if f.Rate > 0 {
			words = append(words, f.Rate.String())
		}
	}
	return strings.Join(words, " ")
}

// plan returns faults that are over within length. It depends on the arguments alone. Faults may
// overlap, except those that keep nodes from running.
func plan(seed uint64, kinds []kind, nodes []string, length time.Duration) []*step {
	random := rand.New(rand.NewPCG(seed, 0))
	unit := min(time.Second, length/10) // so that a short run has several faults, too
	between := func(least, most float64) time.Duration {
		return time.Duration((least + random.Float64()*(most-least)) * float64(unit))
	}
	var steps []*step
	at, up := between(0.2, 0.8), time.Duration(0) // up is when all nodes run again
	for {
		k := kinds[random.IntN(len(kinds))]
		s := &step{kind: k, at: at, lasts: between(k.short, k.long), targets: k.choose(random, nodes), severity: random.Float64()}
		rest, overlaps, part := between(0.1, 0.8), random.IntN(2) == 0, random.Float64()
		if k.down {
			s.at = max(at, up)
			up = s.at + s.lasts + rest
		}
		if s.at+s.lasts > length {
			return steps
		}
		steps = append(steps, s)
		if at = s.at + s.lasts + rest; overlaps {
			at = s.at + time.Duration(part*float64(s.lasts)) + rest/4
		}
	}
}

// moment is when a step begins, changes or ends.
type moment struct {
	at   time.Duration
	step *step
	do   func(*run, context.Context, *step) error
}

func moments(steps []*step) []moment {
	var all []moment
	for _, s := range steps {
		all = append(all, moment{s.at, s, (*run).begin}, moment{s.at + s.lasts, s, (*run).end})
		if s.kind.next != nil {
			all = append(all, moment{s.at + s.lasts*3/10, s, (*run).advance})
		}
	}
	slices.SortStableFunc(all, func(a, b moment) int { return cmp.Compare(a.at, b.at) })
	return all
}
