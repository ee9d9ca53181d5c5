package node_test

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/node"
	"kv/node/nodetest/testsched"
)

// This file checks that kv recover heeds each voter that a damaged directory names, and still recovers an only member.

// pairsOfParts returns each pair of the files and folders at the top of an image. A pair is in alphabetical order.
func (files image) pairsOfParts() (pairs [][2]string) {
	isNested := func(path string) bool { return strings.Contains(path, "/") }
	parts := slices.DeleteFunc(slices.Sorted(maps.Keys(files)), isNested)
	for i, first := range parts {
		for _, second := range parts[i+1:] {
			pairs = append(pairs, [2]string{first, second})
		}
	}
	return pairs
}

// dryRun gives n1 a directory, and returns what kv recover finds in it.
func (s *site) dryRun(files image) (*node.Recovery, error) {
	files.writeTo(s.dir("n1"))
	r, err := s.config("n1").OpenRecovery(s.ctx)
	if err == nil {
		s.must(r.Close())
	}
	return r, err
}

// copyOf returns the directory of a running member, which is stopped for the copy.
func (s *site) copyOf(name string) image {
	s.kill(name)
	defer s.start(name)
	return imageOf(s.dir(name))
}

// atFounders runs a test with a running n1 that has the key a, and whose snapshot names it alone.
func atFounders(t *testing.T, test func(*site)) {
	t.Parallel()
	takeSnapshot := func(s *site) { s.compact("n1") }
	restore := func(s *site) {
		from, cfg := s.fullBackup("n1"), s.config("n1")
		s.kill("n1")
		s.must(os.RemoveAll(s.dir("n1")))
		s.start("n1")
		must(node.Init{Addresses: cfg.Peers, SecretFile: s.secret, From: from, Network: cfg.Network}.Run(s.ctx))
	}
	for name, founder := range map[string]struct {
		kind    siteKind
		prepare func(*site)
	}{
		"open":     {siteKind{}, takeSnapshot},
		"secured":  {siteKind{secured: true}, takeSnapshot},
		"restored": {siteKind{secured: true, peers: true}, restore},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			atSite(t, founder.kind, func(s *site) {
				s.put("n1", "a")
				founder.prepare(s)
				test(s)
			})
		})
	}
}

func TestFounderWithoutTwoPartsMakesNoSecondCluster(t *testing.T) {
	testsched.Slow(t)
	atFounders(t, func(s *site) {
		s.join("n1", "n2", "n3")
		s.kill("n1")
		whole := imageOf(s.dir("n1"))
		for _, pair := range whole.pairsOfParts() {
			r, err := s.dryRun(whole.with(pair[0], nil).with(pair[1], nil))
			knowsNobody := pair == [2]string{"lineage", "log"}
			switch {
			case !knowsNobody && err == nil:
				s.Errorf("without %v, n1 is recovered while n2 and n3 run", pair)
			case knowsNobody && (err != nil || r.Lost == nil):
				s.Errorf("without %v, n1 is not recovered with a warning: %v", pair, err)
			}
		}
		s.expectKey("n2", "a")
	})
}

func TestOnlyMemberWithoutTwoPartsIsRecovered(t *testing.T) {
	testsched.Slow(t)
	atFounders(t, func(s *site) {
		s.put("n1", "b")
		s.kill("n1")
		whole := imageOf(s.dir("n1"))
		for _, pair := range whole.pairsOfParts() {
			lacksAny := func(parts ...string) bool {
				return slices.Contains(parts, pair[0]) || slices.Contains(parts, pair[1])
			}
			needsCopy := lacksAny("FORMAT", "ca.key", "member.key")
			// A log from the first entry on can replace the snapshots, but a restored cluster has no such log.
			hasNoData := pair == [2]string{"log", "snapshots"} || (s.peers && lacksAny("snapshots"))
			isDamaged := lacksAny("log", "member.json", "snapshots", "vote")
			r, err := s.dryRun(whole.with(pair[0], nil).with(pair[1], nil))
			switch {
			case needsCopy || hasNoData:
				if err == nil {
					s.Errorf("without %v, n1 is recovered", pair)
				}
			case !isDamaged:
				s.expectError(err, "nothing to recover")
			case err != nil:
				s.Errorf("without %v, n1 is not recovered: %v", pair, err)
			case r.Name != "n1" || r.Keys == 0:
				s.Errorf("without %v, %s is recovered with %d keys", pair, r.Name, r.Keys)
			}
		}
	})
}

// The log of n1 is gone, or is from when n1 was alone. Only its file lineage knows n2 and n3.
func TestRecoveryWithoutIdentityKnowsMembersOfTheLostLog(t *testing.T) {
	testsched.Slow(t)
	atFounders(t, func(s *site) {
		alone := s.copyOf("n1")
		s.join("n1", "n2", "n3")
		s.kill("n1")
		whole := imageOf(s.dir("n1"))
		for _, identity := range []image{nil, {"member.json": {}}} {
			for _, log := range []image{nil, {"log": nil}, alone} {
				_, err := s.dryRun(whole.with("member.json", identity).with("log", log))
				s.expectError(err, "which of the members this is", "Start the other voters: n1, n2, n3")
				s.expectRefusal("n1", "Start the other voters: n1, n2, n3", "-join")
			}
		}
	})
}

// The lineage is newer than the log, and names a single member. But it is not the lineage of this cluster.
func TestLineageOfAnotherClusterHidesNoVoter(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		for i := range 30 {
			s.put("n1", fmt.Sprint(i))
		}
		s.compact("n1")
		s.kill("n1")
		other := imageOf(s.dir("n1"))
		s.must(os.RemoveAll(s.dir("n1")))
		s.found()
		s.join("n1", "n2", "n3")
		s.kill("n1")
		_, err := s.dryRun(imageOf(s.dir("n1")).with("lineage", other).with("member.json", nil))
		s.expectError(err, "which of the members this is", "n1, n2, n3")
	})
}

// recoverFromFirstSnapshot makes a new cluster of n1, whose log is shorter than the one that grow has left. It returns
// the directory from before the recovery.
func (s *site) recoverFromFirstSnapshot(grow func()) image {
	s.put("n1", "a")
	s.compact("n1")
	early := s.copyOf("n1")
	for i := range 30 {
		s.put("n1", fmt.Sprint(i))
	}
	grow()
	s.kill("n1")
	late := imageOf(s.dir("n1"))
	late.with("snapshots", early).with("log", nil).writeTo(s.dir("n1"))
	s.expectSaved("n1", "a")
	return late
}

// The snapshot that returns names n1 alone, and has a higher index than the lineage, which names n2 and n3.
func TestSnapshotFromBeforeARecoveryHidesNoVoter(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		late := s.recoverFromFirstSnapshot(func() { s.compact("n1") })
		s.join("n1", "n2", "n3")
		s.kill("n1")
		_, err := s.dryRun(imageOf(s.dir("n1")).with("snapshots", late))
		s.expectError(err, "of this cluster runs")
	})
}

// The log that returns names n2 and n3, which the recovery has given up. n1 is the only member of its cluster.
func TestLogFromBeforeARecoveryAddsNoVoter(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		late := s.recoverFromFirstSnapshot(func() {
			s.join("n1", "n2", "n3")
			s.kill("n2", "n3")
		})
		s.kill("n1")
		imageOf(s.dir("n1")).with("log", late).with("member.json", nil).writeTo(s.dir("n1"))
		s.expectSaved("n1", "a")
	})
}

// The log names n2 and n3. The lineage that returns is older, and the log no longer has its last entry.
func TestOldLineageHidesNoVoterOfACompactedLog(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		s.put("n1", "a")
		s.compact("n1")
		s.join("n1", "n4")
		s.remove("n1", "n4")
		time.Sleep(time.Second) // n1 stores its lineage, which is then newer than its snapshot
		early := s.copyOf("n1")
		awaitReady(s.ctx, s.T, s.nodes["n1"])
		for range 6 {
			put(s.ctx, s.T, s.nodes["n1"], "large", strings.Repeat("v", 40<<10))
		}
		s.compact("n1")
		s.join("n1", "n2", "n3")
		s.kill("n1")
		_, err := s.dryRun(imageOf(s.dir("n1")).with("snapshots", early).with("lineage", early))
		s.expectError(err, "of this cluster runs")
	})
}

// The recovery has given up nobody, so nothing shows that the identity is old. n2 and n3 have the new cluster ID.
func TestIdentityFromBeforeARecoveryHidesNoRunningVoter(t *testing.T) {
	testsched.Slow(t)
	atFounders(t, func(s *site) {
		s.kill("n1")
		before := imageOf(s.dir("n1"))
		s.replacePart("n1", "vote", nil)
		s.expectSaved("n1", "a")
		s.join("n1", "n2", "n3")
		s.kill("n1")
		_, err := s.dryRun(imageOf(s.dir("n1")).with("member.json", before))
		s.expectError(err, "of this cluster runs")
	})
}

// Two parts return from different times, and each knows only n1. A third part still names n2 and n3.
func TestTwoOldPartsHideNoVoter(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for part, grow := range map[string]func(*site){
		"log":       func(*site) {},
		"snapshots": func(s *site) { s.join("n1", "n2", "n3"); s.compact("n1"); s.kill("n2", "n3") },
	} {
		t.Run(part, func(t *testing.T) {
			atSite(t, siteKind{}, func(s *site) {
				beforeRecovery := s.recoverFromFirstSnapshot(func() { grow(s) })
				alone := s.copyOf("n1")
				s.must(errors.Join(os.RemoveAll(s.dir("n2")), os.RemoveAll(s.dir("n3"))))
				s.join("n1", "n2", "n3")
				s.compact("n1")
				s.kill("n1")
				files := imageOf(s.dir("n1")).with(part, beforeRecovery).with("lineage", alone)
				_, err := s.dryRun(files.with("vote", nil))
				s.expectError(err, "of this cluster runs")
			})
		})
	}
}

// The snapshot that returns has the cluster ID of n2, which the recovery has given up.
func TestGivenUpMemberPreventsNoSecondRecovery(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		s.join("n1", "n2", "n3")
		s.put("n1", "a")
		s.compact("n1")
		s.kill("n1", "n2", "n3")
		before := imageOf(s.dir("n1"))
		s.expectSaved("n1", "a")
		s.start("n2")
		s.expectGivenUp("n2")
		s.kill("n1")
		imageOf(s.dir("n1")).with("snapshots", before).with("log", nil).with("lineage", nil).writeTo(s.dir("n1"))
		s.expectSaved("n1", "a")
	})
}

// The log that returns ends with n1 alone, at a higher index than the snapshot and the lineage, which name n2 and n3.
func TestLogFromBeforeARecoveryHidesNoVoter(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		late := s.recoverFromFirstSnapshot(func() {
			s.join("n1", "n4")
			s.remove("n1", "n4")
		})
		s.join("n1", "n2", "n3")
		s.compact("n1")
		s.put("n1", "b")
		s.kill("n1")
		files := imageOf(s.dir("n1")).with("log", late)
		_, err := s.dryRun(files)
		s.expectError(err, "of this cluster runs")
		_, err = s.dryRun(files.with("member.json", nil))
		s.expectError(err, "which of the members this is")
	})
}

// The log names n5. The lineage that returns names more members, but all of them were removed.
func TestLineageWithMoreMembersHidesNoVoter(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		late := s.recoverFromFirstSnapshot(func() { s.compact("n1") })
		s.join("n1", "n2", "n3")
		three := imageOf(s.dir("n1"))
		for i := range 30 {
			s.put("n1", fmt.Sprint(i))
		}
		s.remove("n1", "n2")
		s.remove("n1", "n3")
		s.join("n1", "n5")
		s.kill("n1", "n2", "n3")
		_, err := s.dryRun(imageOf(s.dir("n1")).with("snapshots", late).with("lineage", three))
		s.expectError(err, `member "n5" of this cluster runs`)
	})
}

// The identity is lost, and the log that returns names n1 alone. Only the lineage names the second member.
func TestOldLogWithoutIdentityHidesNoSecondMember(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		s.put("n1", "a")
		alone := s.copyOf("n1")
		awaitReady(s.ctx, s.T, s.nodes["n1"])
		s.join("n1", "n2")
		s.kill("n1")
		_, err := s.dryRun(imageOf(s.dir("n1")).with("log", alone).with("member.json", nil))
		s.expectError(err, "which of the members this is")
	})
}
