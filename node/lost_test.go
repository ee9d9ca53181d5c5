package node_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
)

// replacePart gives a member that is down the file or folder of an image. A nil image deletes the part.
func (s *site) replacePart(name, part string, from image) {
	imageOf(s.dir(name)).with(part, from).writeTo(s.dir(name))
}

// expectRefusal checks that a member does not start, and that its error has some texts.
func (s *site) expectRefusal(name string, texts ...string) {
	s.Helper()
	n, err := node.Open(s.config(name))
	if err == nil {
		n.Kill()
	}
	if !errors.Is(err, storage.ErrCorrupt) {
		s.Fatalf("%s is not refused: %v", name, err)
	}
	s.expectError(err, texts...)
}

func (s *site) expectError(err error, texts ...string) {
	s.Helper()
	for _, text := range texts {
		if !strings.Contains(fmt.Sprint(err), text) {
			s.Errorf("the error lacks %q: %v", text, err)
		}
	}
}

// n1 and n3 confirm a write that n2 lacks. If n3 started without it while n1 is down, n2 and n3 would forget it.
func TestDamagedMemberMakesTheClusterForgetNothing(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for name, damage := range map[string]func(s *site){
		"emptied log":       func(s *site) { s.replacePart("n3", "log", image{"log": nil}) },
		"log of the lagger": func(s *site) { s.replacePart("n3", "log", imageOf(s.dir("n2"))) },
	} {
		for _, hasSnapshot := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", snapshot ", hasSnapshot), func(t *testing.T) {
				atSite(t, siteKind{secured: hasSnapshot}, func(s *site) {
					s.join("n1", "n2", "n3")
					if s.put("n1", "a"); hasSnapshot {
						s.compact("n3")
					}
					s.kill("n2")
					s.put("n1", "b")
					time.Sleep(time.Second) // n3 learns that b is committed
					s.kill("n1", "n3")
					damage(s)
					s.start("n2")
					s.expectRefusal("n3", "Start the other voters: n1, n2.", "away")
					s.expectError(s.recover("n3"), "other voters")

					s.start("n1")
					s.expectKey("n2", "b")
					s.remove("n1", "n3")
					s.must(os.Rename(s.dir("n3"), s.dir("n3.old")))
					s.join("n1", "n3")
					s.expectKey("n3", "b")
				})
			})
		}
	}
}

func TestInstalledSnapshotIsMissed(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		s.join("n1", "n2", "n3")
		s.kill("n3")
		s.put("n1", "a")
		s.put("n1", "b")
		time.Sleep(5 * time.Second) // n1 keeps no log for a member that has long been silent
		s.compact("n1")
		s.start("n3")
		s.expectKey("n3", "b")
		s.kill("n3")
		if len(must(os.ReadDir(filepath.Join(s.dir("n3"), "snapshots")))) == 0 {
			s.Fatal("n3 has installed no snapshot")
		}
		s.replacePart("n3", "snapshots", image{"snapshots": nil})
		s.expectRefusal("n3", "has had the committed entry", "n1, n2")
	})
}

// The snapshot of n1 says that it is the only member. Only its file lineage knows n2 and n3.
func TestRecoveryKnowsMembersOfTheLostLog(t *testing.T) {
	testsched.Slow(t)
	atSites(t, func(s *site) {
		s.put("n1", "a")
		s.compact("n1")
		s.join("n1", "n2", "n3")
		s.kill("n1", "n3")
		s.replacePart("n1", "log", nil)
		s.expectRefusal("n1", "Start the other voters: n2, n3.")
		s.expectError(s.recover("n1"), `member "n2" of this cluster runs`)

		s.kill("n2")
		s.expectSaved("n1", "a")
		s.start("n2")
		s.expectGivenUp("n2")
	})
}

// All that is left of n2 is a snapshot from before it joined.
func TestRecoveryOfMemberThatJoinedInTheLostLog(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		s.put("n1", "a")
		s.compact("n1")
		s.join("n1", "n2")
		s.kill("n2")
		s.replacePart("n2", "log", nil)
		s.expectRefusal("n2", "Start the other voters: n1.")
		s.expectError(s.recover("n2"), `member "n1" of this cluster runs`)
		s.kill("n1")
		s.expectSaved("n2", "a")
		s.join("n2", "n3")
		s.expectKey("n3", "a")
	})
}

// With that identity, n1 would run its new cluster under the ID of the old one, and n2 and n3 would never be given up.
func TestIdentityFromBeforeARecoveryIsRefused(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		s.join("n1", "n2", "n3")
		s.put("n1", "a")
		s.kill("n1", "n2", "n3")
		old := imageOf(s.dir("n1"))
		s.must(s.recover("n1"))
		s.replacePart("n1", "member.json", old)
		s.expectRefusal("n1", "member.json is an old copy")
		s.expectSaved("n1", "a")
	})
}

// The recovery had only an early snapshot. So the snapshot that returns has a higher index than the new log.
func TestSnapshotsFromBeforeARecoveryAreRefused(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		s.put("n1", "a")
		s.compact("n1")
		early := imageOf(s.dir("n1"))
		for range 10 { // each start has a new term
			s.kill("n1")
			s.start("n1")
			s.put("n1", "lost")
		}
		s.compact("n1")
		s.kill("n1")
		late := imageOf(s.dir("n1"))
		late.with("snapshots", early).with("log", nil).with("vote", nil).writeTo(s.dir("n1"))
		s.expectSaved("n1", "a")
		s.put("n1", "b")
		s.kill("n1")
		s.replacePart("n1", "snapshots", late)
		s.expectRefusal("n1", "has had the committed entry")
	})
}

func TestSecondRecoveryStillGivesUpTheOldMembers(t *testing.T) {
	testsched.Slow(t)
	atSites(t, func(s *site) {
		s.join("n1", "n2", "n3")
		s.put("n1", "a")
		s.kill("n1", "n2", "n3")
		s.expectSaved("n1", "a")
		s.kill("n1")
		s.replacePart("n1", "log", nil)
		s.must(s.recover("n1"))
		moved := s.config("n1") // so n2 and n3 meet n1 only if it calls them
		moved.RaftPort += 100
		s.open(moved)
		s.start("n2", "n3")
		s.expectGivenUp("n2", "n3")
	})
}

func TestLeaseOfTheLostLogIsNotGrantedAgain(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		grant := func() uint64 {
			request := &kvv1.GrantLeaseRequest{TtlMs: 60_000}
			return must(whenLed(s.ctx, api(t, s.nodes["n1"]).GrantLease, request)).GetLease()
		}
		s.put("n1", "a")
		s.compact("n1")
		lost := grant()
		s.kill("n1")
		s.replacePart("n1", "log", nil)
		s.expectSaved("n1", "a")
		if next := grant(); next <= lost {
			t.Errorf("lease %d follows the lost lease %d", next, lost)
		}
	})
}

func TestRecoveryOpensNoSecuredCluster(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{secured: true}, func(s *site) {
		s.put("n1", "a")
		s.kill("n1")
		s.replacePart("n1", "member.json", nil)
		s.replacePart("n1", "member.key", nil)
		withoutKey := imageOf(s.dir("n1"))
		for _, alsoMissing := range []string{"", "member.pem", "ca.key"} {
			withoutKey.with(alsoMissing, nil).writeTo(s.dir("n1"))
			s.expectError(s.recover("n1"), "a copy of member.key", "restore a backup")
		}

		// The last resort of the manual.
		withoutKey.with("member.pem", nil).with("ca.key", nil).writeTo(s.dir("n1"))
		s.expectSaved("n1", "a")
		if s.nodes["n1"].CredentialsFile() != "" {
			t.Error("the cluster is secured, although it has no CA")
		}
	})
}

// An operator has removed n2, and has deleted only the files that kv has complained about. The new n2 stops when it has
// learned the term, but before it has an entry.
func TestJoinIntoDirectoryWithLeftovers(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		s.join("n1", "n2", "n3")
		s.put("n1", "a")
		s.kill("n2")
		s.remove("n1", "n2")
		for _, part := range []string{"member.json", "log", "vote", "snapshots"} {
			s.replacePart("n2", part, nil)
		}
		cfg := s.config("n2")
		cfg.DiskHook = cfg.DiskHook.Before(func(op storage.DiskOp) error {
			if op.Kind == storage.Write && strings.HasSuffix(op.Path, ".seg") && op.Offset == 512 {
				return errors.New("killed")
			}
			return nil
		})
		if s.open(cfg).Join(s.ctx, []string{s.nodes["n1"].KVAddress()}) == nil {
			t.Fatal("n2 has joined without storing an entry")
		}
		s.kill("n2")
		s.start("n2")
		s.expectKey("n2", "a")
	})
}
