package node_test

import (
	"testing"

	"kv/node/consensus"
)

// restoreBeforeJoin starts n1 from a copy that was made before n2 joined. n1 takes some writes between the copy and the
// join, and some after it is restored. Both times it leads in the same term. n2 is down.
func (s *site) restoreBeforeJoin(lostWrites, forkedWrites int) {
	restore := s.copyRunning("n1")
	for range lostWrites {
		s.put("n1", "real")
	}
	s.join("n1", "n2")
	s.kill("n2")
	restore()
	s.start("n1")
	for range forkedWrites {
		s.put("n1", "forked")
	}
}

// The restored n1 knows no other member, so it calls nobody.
func TestOldCopyOfTheOnlyVoterStopsWhenAMemberCallsIt(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		s.restoreBeforeJoin(1, 1)
		s.start("n2")
		s.expectStop("n1", consensus.ErrDiverged, "lacks changes of the members")
		s.expectRunning("n2")
	})
}

// n2 compares no logs, but its calls show the entry with which n1 has admitted it.
func TestOldCopyStopsWhenItSeesAnAdmissionThatItHasForgotten(t *testing.T) {
	t.Parallel()
	for name, writes := range map[string]struct{ lost, forked int }{
		"its log ends earlier":      {lost: 8, forked: 1},
		"its log has another entry": {lost: 1, forked: 8},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			atSite(t, siteKind{secured: true}, func(s *site) {
				s.restoreBeforeJoin(writes.lost, writes.forked)
				cfg := s.config("n2")
				cfg.DialOptions = append(cfg.DialOptions, withoutCompare)
				s.open(cfg)
				s.expectStop("n1", consensus.ErrDiverged, `with which it added "n2"`)
			})
		})
	}
}
