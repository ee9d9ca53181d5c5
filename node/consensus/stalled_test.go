package consensus

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestStalledFollower(t *testing.T) {
	t.Parallel()
	type sample struct {
		term, match, last uint64
		silent            bool
	}
	lacks := sample{term: 2, match: 5, last: 6}
	for name, c := range map[string]struct {
		samples [3]sample // a second apart
		want    bool
	}{
		"stores nothing":       {[3]sample{lacks, lacks, lacks}, true},
		"lacks more and more":  {[3]sample{lacks, {2, 5, 7, false}, {2, 5, 8, false}}, true},
		"is behind but stores": {[3]sample{{2, 4, 6, false}, lacks, lacks}, false},
		"was idle":             {[3]sample{{2, 5, 5, false}, lacks, lacks}, false},
		"has just returned":    {[3]sample{lacks, {2, 5, 6, true}, lacks}, false},
		"does not answer":      {[3]sample{lacks, lacks, {2, 5, 6, true}}, false},
		"has a new leader":     {[3]sample{lacks, lacks, {3, 5, 6, false}}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var l lags
			var got bool
			for _, s := range c.samples {
				f := Follower{Answers: !s.silent, Match: s.match, Contact: time.Now()}
				l.note("n2", s.term, f, s.last)
				got = l.stalled("n2", s.term, f)
				time.Sleep(time.Second)
			}
			if got != c.want {
				t.Errorf("a follower that %s: stalled is %v", name, got)
			}
			if l.stalled("n2", 2, Follower{Answers: true, Match: 5, Contact: time.Now().Add(-3 * time.Second)}) {
				t.Errorf("a follower that %s is stalled although it has been silent since", name)
			}
			if l.stalled("n2", 2, Follower{Answers: true, Match: 6, Contact: time.Now()}) {
				t.Errorf("a follower that %s is stalled after it has stored an entry", name)
			}
		})
	}
}
