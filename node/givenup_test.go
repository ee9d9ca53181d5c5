package node_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	grpcstatus "google.golang.org/grpc/status"

	"kv/internal/dial"
	"kv/node"
	"kv/node/consensus"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// recoverCopy copies the directory of a member that is down to another machine, and recovers it there.
func (s *site) recoverCopy(name, machine string) {
	s.Helper()
	s.must(os.CopyFS(s.dir(machine), os.DirFS(s.dir(name))))
	s.must(s.recover(machine))
}

// startCopy starts what recoverCopy has made, on the ports of its machine.
func (s *site) startCopy(machine string) *node.Node {
	s.Helper()
	cfg := s.config(machine)
	cfg.Name = ""
	n := s.open(cfg)
	awaitReady(s.ctx, s.T, n)
	return n
}

// expectGivenUp checks that members keep running, but answer no client.
func (s *site) expectGivenUp(names ...string) {
	s.Helper()
	s.expectRunning(names...)
	for _, name := range names {
		n := s.nodes[name]
		stale := &kvv1.GetRequest{Key: []byte("k"), Consistency: kvv1.Consistency_CONSISTENCY_STALE}
		_, readErr := api(s.T, n).Get(s.ctx, stale)
		_, writeErr := api(s.T, n).Put(s.ctx, &kvv1.PutRequest{Key: []byte("k")})
		_, statusErr := api(s.T, n).Status(s.ctx, new(kvv1.StatusRequest))
		for _, err := range []error{readErr, writeErr, statusErr, kverr.ToStatus(n.Ready(s.ctx))} {
			e := kverr.FromStatus(err)
			if err == nil || !e.Is(kverr.ErrClusterMismatch) || !strings.Contains(e.Advice, "which cluster your") {
				s.Fatalf("%s answers %v", name, err)
			}
		}
		if _, leads := n.Leads(); leads || n.Live() != nil || !s.isMarked(name) {
			s.Fatalf("%s: leads %v, live %v, marked %v", name, leads, n.Live(), s.isMarked(name))
		}
	}
}

func (s *site) markOf(name string) string { return filepath.Join(s.dir(name), "DIVERGED") }

func (s *site) isMarked(name string) bool {
	_, err := os.Stat(s.markOf(name))
	return err == nil
}

// drill stops a cluster of three, recovers a copy of n1, and starts n2 and n3 beside that copy, which it returns.
func (s *site) drill() *node.Node {
	s.join("n1", "n2", "n3")
	s.put("n1", "real")
	s.kill("n1", "n2", "n3")
	s.recoverCopy("n1", "n9")
	copied := s.startCopy("n9")
	s.start("n2", "n3")
	s.expectGivenUp("n2", "n3")
	return copied
}

// The members that a recovery has given up stop serving when they meet the new cluster, also after its first
// member has left.
func TestGivenUpMembersStop(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for _, variant := range []string{"survivor", "later member"} {
		t.Run(variant, func(t *testing.T) {
			atSites(t, func(s *site) {
				s.join("n1", "n2", "n3")
				s.lead("n2")
				s.kill("n1")
				s.put("n2", "given up")
				s.kill("n2", "n3")
				s.must(s.recover("n1"))
				s.start("n1")
				s.put("n1", "new")
				successor := "n1"
				if variant == "later member" {
					s.compact("n1")
					s.join("n1", "n4")
					s.lead("n4")
					s.remove("n4", "n1")
					successor = "n4"
				}
				s.start("n2", "n3")
				s.expectGivenUp("n2", "n3")
				s.kill(successor, "n2", "n3")
				s.start("n2", "n3")
				s.expectGivenUp("n2", "n3") // a majority, and the successor is silent
				s.start(successor)
				s.kill("n2", "n3")
				s.expectSaved("n2", "given up")
				s.expectRunning(successor, "n2")
				s.expectKey(successor, "new")
			})
		})
	}
}

// A watch that stayed at a given-up member would miss all events of the new cluster.
func TestWatchEndsWhenItsMemberIsGivenUp(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		s.join("n1", "n2", "n3")
		s.kill("n1", "n2", "n3")
		s.must(s.recover("n1"))
		s.start("n2", "n3")
		awaitReady(s.ctx, s.T, s.nodes["n2"])
		w, _ := newWatch(s.ctx, s.T, s.nodes["n2"], new(kvv1.WatchRequest))
		s.start("n1")
		s.expectGivenUp("n2")
		select {
		case <-w.ended:
		default:
			s.Error("n2 is given up, but its watch stays open")
		}
	})
}

// Somebody recovers a copy of n1 while the cluster is down, for practice. That stops no member, also not when the real
// n1 is down later.
func TestRecoveredCopyStopsNobody(t *testing.T) {
	testsched.Slow(t)
	atSites(t, func(s *site) {
		s.join("n1", "n2", "n3")
		s.kill("n1", "n2", "n3")
		s.recoverCopy("n1", "n9")
		s.start("n1", "n2", "n3")
		s.startCopy("n9")
		s.expectRunning("n1", "n2", "n3")
		s.kill("n1", "n2")
		s.start("n2")
		s.expectRunning("n2", "n3")
		s.put("n2", "k")
	})
}

// n2 and n3 start before the real n1. n2 keeps running, and n3 restarts. The real n1 returns at another address.
func TestDrillEndsWhenTheRealMemberAnswers(t *testing.T) {
	testsched.Slow(t)
	atSites(t, func(s *site) {
		s.drill()
		if err := s.recover("n1"); err == nil { // it calls the others in the name of n1, which proves nothing
			s.Fatal("n1 was recovered beside running members")
		}
		s.kill("n3")
		s.start("n3")
		s.expectGivenUp("n2", "n3")
		moved := s.config("n1")
		moved.KVPort, moved.RaftPort = 8100, 9100
		s.open(moved)
		s.expectRunning("n1", "n2", "n3")
		s.kill("n1", "n2", "n3") // the copy keeps calling
		if s.isMarked("n2") || s.isMarked("n3") {
			s.Fatal("a mark is left")
		}
		s.start("n2", "n3")
		s.expectRunning("n2", "n3")
		s.expectKey("n2", "real")
		s.put("n3", "later")
	})
}

// Copies of n1 and of n3 were recovered. Each of the two waits for the other, and n2 waits for both.
func TestEachSuccessorNeedsItsOwnProof(t *testing.T) {
	testsched.Slow(t)
	atSites(t, func(s *site) {
		s.drill()
		s.kill("n2", "n3")
		s.must(os.Remove(s.markOf("n3"))) // n3 has not met the first copy
		s.recoverCopy("n3", "n8")
		s.startCopy("n8")
		s.start("n2")
		s.expectGivenUp("n2")
		s.start("n1")
		s.expectGivenUp("n1", "n2")
		s.start("n3")
		for _, name := range []string{"n1", "n2", "n3"} {
			s.awaitServing(name)
			s.expectKey(name, "real")
		}
	})
}

func (s *site) awaitServing(name string) {
	s.Helper()
	await(s.ctx, s.T, name+" to serve", func() bool { return s.nodes[name].Ready(s.ctx) == nil })
}

// n3 has never met the successor. It must not get a majority from n2, whether it leads already or not.
func TestGivenUpMemberDoesNotVote(t *testing.T) {
	testsched.Slow(t)
	atSites(t, func(s *site) {
		s.join("n1", "n2", "n3")
		s.kill("n1", "n2", "n3")
		s.must(s.recover("n1"))
		s.start("n2")
		hidden := s.config("n3") // the successor does not know this address, and n3 compares no logs
		hidden.KVPort, hidden.RaftPort = 8100, 9100
		hidden.DialOptions = append(hidden.DialOptions, withoutCompare)
		n3 := s.open(hidden)
		awaitReady(s.ctx, s.T, n3)
		s.lead("n3")
		s.start("n1")
		s.expectGivenUp("n2")
		ctx, cancel := context.WithTimeout(s.ctx, meetingTime)
		defer cancel()
		for ctx.Err() == nil {
			if _, leads := n3.Leads(); leads || n3.Ready(ctx) == nil {
				s.Fatal("n3 has a majority")
			}
			time.Sleep(time.Second)
		}
	})
}

// A drill has given up n2 and n3, and the operator really recovers n2. The return of n1 ends the drill, but must not
// revive the old cluster beside the new one.
func TestGivenUpMemberIsRecovered(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		s.drill().Kill()
		s.kill("n2")
		if err := s.recover("n2"); err == nil || !strings.Contains(err.Error(), `member "n3" of this cluster runs`) {
			s.Fatalf("a recovery beside a running member: %v", err)
		}
		s.kill("n3")
		s.expectSaved("n2", "real")
		s.start("n1", "n3")
		s.expectGivenUp("n1", "n3")
		s.put("n2", "later")
	})
}

// The override of docs/operate/recovery.md. n2 has the mark of this release, and n3 that of 0.5.0. The real n1 is lost.
func TestMarkOfDrillIsRemoved(t *testing.T) {
	testsched.Slow(t)
	atSites(t, func(s *site) {
		copied := s.drill()
		s.kill("n2", "n3")
		const oldMark = "the cluster of this member was replaced: kv recover has made the cluster 0123456789abcdef " +
			"from the member \"n1\", and has given up the other members\n"
		s.must(os.WriteFile(s.markOf("n3"), []byte(oldMark), 0o600))
		_, err := node.Open(s.config("n3"))
		if !errors.Is(err, consensus.ErrDiverged) || !strings.Contains(err.Error(), "practised on a copy") {
			s.Fatalf("a start with the mark of 0.5.0: %v", err)
		}
		override := func() {
			s.must(errors.Join(os.Remove(s.markOf("n2")), os.Remove(s.markOf("n3"))))
			s.start("n2", "n3")
		}
		override()
		s.expectGivenUp("n2", "n3") // the other cluster still runs
		s.kill("n2", "n3")
		copied.Kill()
		override()
		s.expectKey("n2", "real")
		s.put("n3", "later")
	})
}

// After a real recovery, a new n3 joins at the address of the old one, while the old n2 still runs.
func TestGivenUpMemberDisturbsNobody(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		s.join("n1", "n2", "n3")
		s.kill("n1", "n2", "n3")
		s.must(s.recover("n1"))
		s.start("n1", "n2")
		s.expectGivenUp("n2")
		err := s.open(s.config("n4")).Join(s.ctx, []string{s.nodes["n2"].KVAddress()})
		if !errors.Is(err, kverr.ErrClusterMismatch) || !strings.Contains(err.Error(), "was replaced") {
			s.Errorf("a join at n2 ends with %v", err)
		}
		s.must(os.RemoveAll(s.dir("n3")))
		s.join("n1", "n3")
		s.expectRunning("n1", "n3")
		s.put("n3", "k") // it would refuse if the old cluster called it

		dialer := dial.Dialer{TCP: testsched.TCP(s.T)}
		conn, err := grpc.NewClient(dial.Target(s.nodes["n2"].KVAddress()), dialer.Options()...)
		s.must(err)
		defer conn.Close()
		_, err = etcdserverpb.NewKVClient(conn).Put(s.ctx, &etcdserverpb.PutRequest{Key: []byte("k")})
		if grpcstatus.Convert(err).Message() != "there is no connection available" {
			s.Errorf("etcd's client would not try its next endpoint after %v", err)
		}
	})
}

// The addresses of -join begin with a member that was given up, and has the same CA as the successor.
func TestJoinPassesOverGivenUpMember(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{secured: true}, func(s *site) {
		s.join("n1", "n2")
		s.kill("n1", "n2")
		s.must(s.recover("n1"))
		s.start("n1", "n2")
		s.expectGivenUp("n2")
		token, err := whenLed(s.ctx, api(s.T, s.nodes["n1"]).CreateToken, new(kvv1.CreateTokenRequest))
		s.must(err)
		cfg := s.config("n3")
		cfg.Token = token.GetToken()
		s.must(s.open(cfg).Join(s.ctx, []string{s.nodes["n2"].KVAddress(), s.nodes["n1"].KVAddress()}))
	})
}
