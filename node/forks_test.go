package node_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/internal/dial"
	"kv/node"
	"kv/node/consensus"
	"kv/node/nodetest/testcluster"
	"kv/node/nodetest/testsched"
	"kv/node/storage"
	"kv/node/transport"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// meetingTime is how long two sides of a fork may both serve once they can reach each other: ten election timeouts.
const meetingTime = 10 * time.Second

// site is a set of machines n1, n2, … whose disks can be copied and restored. It has one cluster at first.
type site struct {
	*testing.T
	ctx context.Context
	siteKind
	root   string
	secret string                // the file of -secret, "" for none
	nodes  map[string]*node.Node // the last process of each machine
}

// siteKind says how the nodes of a site are started: with -peers, or with -bootstrap and -join.
type siteKind struct{ secured, peers bool }

// siteKinds returns the kinds by their names. TestForksAtAllSites has those that ordinary runs leave out.
func siteKinds(t *testing.T) map[string]siteKind {
	ordinary := map[string]siteKind{"open": {}}
	long := map[string]siteKind{"open with peers": {peers: true}, "secured": {secured: true}}
	securedWithPeers := siteKind{secured: true, peers: true}
	if slices.Contains(furtherVariants, path.Base(t.Name())) {
		long["secured with peers"] = securedWithPeers
	} else {
		ordinary["secured with peers"] = securedWithPeers
	}
	if strings.HasPrefix(t.Name(), "TestForksAtAllSites/") {
		return long
	}
	return ordinary
}

// furtherVariants are the subtests that ordinary runs try only at an open site. Their tests have another variant that
// runs at a secured one, which takes three times as long.
var furtherVariants = []string{"same_term", "snapshot", "new_member", "later_member"}

func TestForksAtAllSites(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	for _, test := range []func(*testing.T){
		TestRestoredOnlyVoterStops, TestFollowerOfRestoredLeaderReadsNothingStale, TestRestoredFormerMemberStops,
		TestRestoredFormerMembersStopNobody, TestLastCopyOfAWriteIsKept, TestRestoredFollowerCatchesUp,
		TestGivenUpMembersStop, TestRecoveredCopyStopsNobody, TestRemovedDirectoryIsRecovered,
		TestRecoveredFormerMemberStopsNobody, TestRemovedMemberIsReminded, TestDrillEndsWhenTheRealMemberAnswers,
		TestEachSuccessorNeedsItsOwnProof, TestGivenUpMemberDoesNotVote, TestMarkOfDrillIsRemoved,
		TestBothClustersReportTheOther, TestSuccessorOfFormerMemberIsReported, TestTwoRecoveriesReportEachOther,
	} {
		t.Run(runtime.FuncForPC(reflect.ValueOf(test).Pointer()).Name(), test)
	}
}

// atSites runs a test with an open and with a secured cluster, which has the member n1.
func atSites(t *testing.T, test func(*site)) {
	t.Parallel()
	for name, kind := range siteKinds(t) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			atSite(t, kind, test)
		})
	}
}

func atSite(t *testing.T, kind siteKind, test func(*site)) {
	testsched.Virtual(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		s := &site{T: t, ctx: ctx, siteKind: kind, root: t.TempDir(), nodes: make(map[string]*node.Node)}
		s.found()
		awaitReady(ctx, t, s.nodes["n1"])
		test(s)
	})
}

// found creates the cluster with n1 as its only member.
func (s *site) found() {
	if !s.peers {
		cfg := s.config("n1")
		cfg.Bootstrap, cfg.Secure = true, s.secured
		s.open(cfg)
		return
	}
	if s.secured {
		s.secret = testcluster.WriteSecret(s.root)
	}
	cfg := s.config("n1")
	s.open(cfg)
	_, err := node.Init{Addresses: cfg.Peers, SecretFile: s.secret, Network: cfg.Network}.Run(s.ctx)
	s.must(err)
}

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *site) dir(name string) string { return filepath.Join(s.root, name) }

func (s *site) config(name string) node.Config {
	var number int
	_, err := fmt.Sscanf(name, "n%d", &number)
	s.must(err)
	cfg := node.Config{
		Name: name, DataDir: s.dir(name), KVPort: 8000 + number, RaftPort: 9000 + number,
		SegmentBytes: 64 << 10, Network: testsched.TCP(s.T).Network,
	}
	if s.peers {
		cfg.Peers, cfg.SecretFile = []string{"127.0.0.1:8001"}, s.secret
	}
	return cfg
}

func (s *site) open(cfg node.Config) *node.Node {
	s.Helper()
	n, err := node.Open(cfg)
	s.must(err)
	s.Cleanup(n.Kill)
	s.nodes[cfg.Name] = n
	return n
}

func (s *site) start(names ...string) {
	s.Helper()
	for _, name := range names {
		s.open(s.config(name))
	}
}

func (s *site) kill(names ...string) {
	for _, name := range names {
		s.nodes[name].Kill()
	}
}

// join adds new voters through a member.
func (s *site) join(through string, names ...string) {
	s.Helper()
	for _, name := range names {
		cfg, member := s.config(name), s.nodes[through]
		if s.peers {
			cfg.Peers = []string{member.KVAddress()}
			s.must(s.open(cfg).AwaitVoter(s.ctx))
			continue
		}
		if s.secured {
			token, err := whenLed(s.ctx, api(s.T, member).CreateToken, new(kvv1.CreateTokenRequest))
			s.must(err)
			cfg.Token = token.GetToken()
		}
		n := s.open(cfg)
		s.must(n.Join(s.ctx, []string{member.KVAddress()}))
		s.must(n.AwaitVoter(s.ctx))
	}
	time.Sleep(time.Second) // all learn that the last promotion is committed
}

func (s *site) remove(through, name string) {
	s.Helper()
	_, err := whenLed(s.ctx, api(s.T, s.nodes[through]).RemoveMember, &kvv1.RemoveMemberRequest{Name: name})
	s.must(err)
}

func (s *site) lead(name string) {
	s.Helper()
	request := &kvv1.TransferLeadershipRequest{Name: name}
	_, err := whenLed(s.ctx, api(s.T, s.nodes[name]).TransferLeadership, request)
	s.must(err)
}

// put writes a key, and gives the followers time to learn that it is committed.
func (s *site) put(name, key string) {
	s.Helper()
	awaitReady(s.ctx, s.T, s.nodes[name])
	put(s.ctx, s.T, s.nodes[name], key, "v")
	time.Sleep(100 * time.Millisecond)
}

func (s *site) expectKey(name, key string) {
	s.Helper()
	awaitReady(s.ctx, s.T, s.nodes[name])
	if _, ok := get(s.ctx, s.T, s.nodes[name], key); !ok {
		s.Errorf("%s lacks the key %q", name, key)
	}
}

// compact has members replace their logs by snapshots.
func (s *site) compact(names ...string) {
	s.Helper()
	for _, name := range names {
		_, err := api(s.T, s.nodes[name]).Snapshot(s.ctx, &kvv1.SnapshotRequest{KeepEntries: 1})
		s.must(err)
	}
}

// copyDisk copies the data directory of a machine that is down. restore puts the copy in place of the directory.
func (s *site) copyDisk(name string) (restore func()) {
	copied := s.TempDir()
	s.must(os.CopyFS(copied, os.DirFS(s.dir(name))))
	return func() {
		s.kill(name)
		s.must(errors.Join(os.RemoveAll(s.dir(name)), os.CopyFS(s.dir(name), os.DirFS(copied))))
	}
}

// copyRunning is copyDisk for a member that is stopped for the copy.
func (s *site) copyRunning(name string) (restore func()) {
	s.kill(name)
	defer s.start(name)
	return s.copyDisk(name)
}

// expectStop checks that a member stops soon, for a reason.
func (s *site) expectStop(name string, reason error, text string) {
	s.Helper()
	select {
	case <-s.nodes[name].Done():
	case <-time.After(meetingTime):
		s.Fatalf("%s still runs", name)
	}
	_, atNextStart := node.Open(s.config(name))
	for _, err := range []error{s.nodes[name].Err(), atNextStart} {
		said := fmt.Sprint(err)
		if !errors.Is(err, reason) || !strings.Contains(said, text) || !strings.Contains(said, "kv recover") {
			s.Errorf("%s stops with %v, want %q", name, err, text)
		}
	}
}

// expectRunning checks that members do not stop.
func (s *site) expectRunning(names ...string) {
	s.Helper()
	time.Sleep(meetingTime)
	for _, name := range names {
		if err := s.nodes[name].Err(); err != nil {
			s.Fatalf("%s stops: %v", name, err)
		}
	}
}

func (s *site) recover(name string) error {
	r, err := s.config(name).OpenRecovery(s.ctx)
	if err != nil {
		return err
	}
	return errors.Join(r.Run(), r.Close())
}

// expectSaved recovers a member that has stopped, and checks that it has a key.
func (s *site) expectSaved(name, key string) {
	s.Helper()
	s.must(s.recover(name))
	s.start(name)
	s.expectKey(name, key)
}

// restoreOnlyVoter grows the cluster, and then starts n1 from a copy of the time when it was the only voter. n1 elects
// itself and takes a write. n2 and n3 are down.
func restoreOnlyVoter(s *site, restarts int) {
	restore := s.copyRunning("n1")
	s.join("n1", "n2", "n3")
	s.put("n1", "real")
	s.kill("n2", "n3")
	restore()
	s.start("n1")
	for range restarts { // each raises its term
		awaitReady(s.ctx, s.T, s.nodes["n1"])
		s.kill("n1")
		s.start("n1")
	}
	s.put("n1", "forked")
}

// The restored n1 has the same term as the real cluster had, or a much higher one. It may have hidden the fork in a
// snapshot, or have got a new member.
func TestRestoredOnlyVoterStops(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for name, prepare := range map[string]func(*site){
		"same term":   func(s *site) { restoreOnlyVoter(s, 0) },
		"higher term": func(s *site) { restoreOnlyVoter(s, 4) },
		"snapshot": func(s *site) {
			restoreOnlyVoter(s, 4)
			for range 20 {
				s.put("n1", "forked")
			}
			s.compact("n1")
		},
		"new member": func(s *site) {
			restoreOnlyVoter(s, 4)
			s.join("n1", "n4")
		},
	} {
		t.Run(name, func(t *testing.T) {
			atSites(t, func(s *site) {
				prepare(s)
				s.start("n2") // alone, so that it has no leader and asks n1
				s.expectStop("n1", consensus.ErrDiverged, "old copy")
				s.expectRunning("n2")
				s.start("n3")
				s.expectKey("n2", "real")
				s.expectSaved("n1", "forked")
				s.expectRunning("n1", "n2", "n3")
			})
		})
	}
}

// withoutCompare keeps a node from calling CompareLogs.
var withoutCompare = grpc.WithChainUnaryInterceptor(func(
	ctx context.Context, method string, req, resp any, conn *grpc.ClientConn, next grpc.UnaryInvoker,
	options ...grpc.CallOption,
) error {
	if method == kvv1.Logs_CompareLogs_FullMethodName {
		return context.Canceled
	}
	return next(ctx, method, req, resp, conn, options...)
})

// n2 and n3 compare no logs. Their calls still show the admissions that n1 has signed.
func TestOwnAdmissionStopsRestoredMember(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	atSite(t, siteKind{secured: true}, func(s *site) {
		restoreOnlyVoter(s, 4)
		for _, name := range []string{"n2", "n3"} {
			cfg := s.config(name)
			cfg.DialOptions = append(cfg.DialOptions, withoutCompare)
			s.open(cfg)
		}
		s.expectStop("n1", consensus.ErrDiverged, "old copy")
		s.expectKey("n2", "real")
	})
}

// n1 returns as the only voter before n2 has noticed that its leader was away.
func TestFollowerOfRestoredLeaderReadsNothingStale(t *testing.T) {
	atSites(t, func(s *site) {
		restore := s.copyRunning("n1")
		s.join("n1", "n2")
		s.put("n1", "real")
		restore()
		s.start("n1")
		awaitReady(s.ctx, s.T, s.nodes["n1"])
		if resp, err := api(s.T, s.nodes["n2"]).Get(s.ctx, &kvv1.GetRequest{Key: []byte("real")}); err == nil {
			s.Errorf("n2 has no leader, but answers %v", resp)
		}
	})
}

// The same, but the copy is from when n2 was a learner.
func TestFormerLearnerOfRestoredLeaderReadsNothingStale(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		n2 := s.open(s.config("n2"))
		s.must(n2.Join(s.ctx, []string{s.nodes["n1"].KVAddress()}))
		s.kill("n2")
		restore := s.copyRunning("n1")
		awaitReady(s.ctx, s.T, s.nodes["n1"])
		if voters := s.nodes["n1"].Voters(); len(voters) != 1 {
			s.Fatalf("the copy has the voters %v", voters)
		}
		s.start("n2")
		s.must(s.nodes["n2"].AwaitVoter(s.ctx))
		s.put("n1", "real")
		restore()
		s.start("n1")
		awaitReady(s.ctx, s.T, s.nodes["n1"])
		if resp, err := api(s.T, s.nodes["n2"]).Get(s.ctx, &kvv1.GetRequest{Key: []byte("real")}); err == nil {
			s.Errorf("n2 has no leader, but answers %v", resp)
		}
	})
}

// The real leader calls the restored n1, which it has removed since.
func TestRestoredFormerMemberStops(t *testing.T) {
	atSites(t, func(s *site) {
		restore := s.copyRunning("n1")
		s.join("n1", "n2", "n3")
		s.lead("n2")
		s.remove("n2", "n1")
		restore()
		s.start("n1")
		s.expectStop("n1", consensus.ErrDiverged, "old copy")
		s.expectRunning("n2", "n3")
	})
}

// Old copies of two removed members are a majority of their configuration, and call the member that has stayed.
func TestRestoredFormerMembersStopNobody(t *testing.T) {
	testsched.Slow(t)
	atSites(t, func(s *site) {
		s.join("n1", "n2", "n3")
		s.lead("n3")
		restore1, restore2 := s.copyRunning("n1"), s.copyRunning("n2")
		s.put("n3", "real")
		s.remove("n3", "n1")
		s.remove("n3", "n2")
		s.kill("n3")
		restore1()
		restore2()
		s.start("n1", "n2")
		s.put("n1", "forked")
		s.start("n3")
		s.expectRunning("n3")
		s.expectKey("n3", "real")
		for _, name := range []string{"n1", "n2"} {
			s.expectStop(name, consensus.ErrDiverged, "old copy")
		}
	})
}

// A member that was copied before another one joined does not know that one. It must not call it removed.
func TestUnknownIsNotRemoved(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		restoreOnlyVoter(s, 0)
		id := identityOf(s.T, s.dir("n2"))
		n2 := s.nodes["n2"]
		row := &kvv1.Member{Name: "n2", Incarnation: id.Incarnation}
		row.RaftAddress, row.KvAddress = n2.RaftAddress(), n2.KVAddress()
		request, dialer := &kvv1.JoinRequest{Member: row, ClusterId: id.ClusterID}, dial.Dialer{TCP: testsched.TCP(s.T)}
		_, err := transport.Join(s.ctx, s.nodes["n1"].RaftAddress(), request, dialer.Options()...)
		fails(s.T, "registering at the restored n1", err, kverr.ErrMemberNotFound)
	})
}

func identityOf(t *testing.T, dir string) (id storage.Identity) {
	editIdentity(t, dir, func(stored *storage.Identity) { id = *stored })
	return id
}

// n1 and n2 commit a write while n3 is down. n1 stops, n2 is restored, and n2 and n3 go on without the write.
func TestLastCopyOfAWriteIsKept(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for _, variant := range []string{"log", "snapshot", "same term"} {
		t.Run(variant, func(t *testing.T) {
			atSites(t, func(s *site) {
				s.join("n1", "n2", "n3")
				s.kill("n3", "n2")
				restore := s.copyDisk("n2")
				if variant == "same term" { // n2 will forget the term of the write, too
					s.kill("n1")
					s.start("n1")
				}
				s.start("n2")
				s.put("n1", "last copy")
				s.kill("n1")
				restore()
				s.start("n2", "n3")
				for range 5 {
					s.put("n2", "later")
				}
				if variant == "snapshot" {
					s.compact("n2", "n3")
				}
				s.start("n1")
				s.expectStop("n1", consensus.ErrDiverged, "lost data")
				s.expectSaved("n1", "last copy")
				s.expectRunning("n1", "n2", "n3")
				s.expectKey("n2", "later")
			})
		})
	}
}

// An old copy of one follower of three does no harm, and catches up. A damaged or missing record proves nothing.
func TestRestoredFollowerCatchesUp(t *testing.T) {
	testsched.Slow(t)
	atSites(t, func(s *site) {
		s.join("n1", "n2", "n3")
		restore := s.copyRunning("n2")
		s.put("n1", "k")
		s.compact("n1")
		restore()
		s.kill("n3")
		s.must(os.WriteFile(filepath.Join(s.dir("n3"), "committed"), []byte("damaged record"), 0o600))
		s.must(os.RemoveAll(filepath.Join(s.dir("n3"), "lineage")))
		s.start("n2", "n3")
		s.expectRunning("n1", "n2", "n3")
		s.expectKey("n2", "k")
		s.expectKey("n3", "k")
	})
}

// kv 0.4.0 has marked n2 as removed by mistake.
func TestRemovedDirectoryIsRecovered(t *testing.T) {
	testsched.Slow(t)
	atSites(t, func(s *site) {
		restoreOnlyVoter(s, 0)
		editIdentity(s.T, s.dir("n2"), func(id *storage.Identity) { id.Removed = true })
		s.must(os.WriteFile(filepath.Join(s.dir("n2"), "REMOVED"), nil, 0o600))
		if err := s.recover("n2"); err == nil || !strings.Contains(err.Error(), `member "n1" of this cluster runs`) {
			s.Fatalf("a recovery beside a running member: %v", err)
		}
		s.kill("n1")
		s.expectSaved("n2", "real")
		if _, err := os.Stat(filepath.Join(s.dir("n2"), "REMOVED")); err == nil {
			s.Error("the directory is still marked")
		}
		s.start("n3")
		s.expectRunning("n2", "n3")
	})
}

// A member whose log has forked is recovered only to save its data. The other members have the confirmed writes.
func TestRecoveryOfAForkedMemberGivesUpNobody(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		s.join("n1", "n2", "n3")
		s.kill("n3")
		s.must(os.WriteFile(s.markOf("n3"), []byte(consensus.ErrDiverged.Error()), 0o600))
		s.must(s.recover("n3"))
		s.start("n3")
		s.expectRunning("n1", "n2", "n3")
		for _, name := range []string{"n1", "n2"} {
			if err := s.nodes[name].Ready(s.ctx); err != nil {
				s.Errorf("the healthy member %s no longer serves: %v", name, err)
			}
		}
	})
}

// n2 was told that it is removed, so it may lack later writes. n1 still has n2 in its configuration.
func TestRecoveryOfARemovedMemberGivesUpNobody(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		s.join("n1", "n2")
		s.kill("n1", "n2")
		editIdentity(s.T, s.dir("n2"), func(id *storage.Identity) { id.Removed = true })
		s.must(s.recover("n2"))
		s.start("n1", "n2")
		s.expectRunning("n1", "n2")
		if s.isMarked("n1") {
			s.Error("the recovery of a removed member has replaced the cluster of n1")
		}
	})
}

// A member that was removed while it was down does not know that. It cannot be recovered beside its cluster, and
// recovering it while the cluster is down does not make a successor that the cluster believes.
func TestRecoveredFormerMemberStopsNobody(t *testing.T) {
	testsched.Slow(t)
	atSites(t, func(s *site) {
		s.join("n1", "n2", "n3")
		s.kill("n3")
		s.remove("n1", "n3")
		if err := s.recover("n3"); err == nil || !strings.Contains(err.Error(), "of this cluster runs") {
			s.Fatalf("a recovery beside the cluster: %v", err)
		}
		s.kill("n1", "n2")
		s.must(s.recover("n3"))
		s.start("n3", "n1", "n2")
		s.expectRunning("n1", "n2", "n3")
	})
}

// The only other member moves, so the removed member cannot ask anybody. The leader tells it, although a snapshot has
// replaced the entries of the removal.
func TestRemovedMemberIsReminded(t *testing.T) {
	atSites(t, func(s *site) {
		s.join("n1", "n2", "n3")
		s.kill("n3")
		s.remove("n1", "n3")
		s.remove("n1", "n2")
		s.compact("n1")
		s.kill("n1")
		moved := s.config("n1")
		moved.KVPort, moved.RaftPort = 8100, 9100
		s.open(moved)
		s.start("n3")
		s.expectStop("n3", kverr.ErrRemoved, "was removed")
	})
}

// Each of twelve members is added by the one before, and all that n3 knows are gone when it returns.
func TestVoterHasMissedManyReplacements(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	atSite(t, siteKind{secured: true}, func(s *site) {
		s.join("n1", "n2", "n3")
		s.kill("n3")
		others := []string{"n2", "n1"}
		for i := 4; i < 16; i++ {
			name := fmt.Sprint("n", i)
			s.join(others[1], name)
			s.lead(name)
			s.remove(name, others[0])
			others = []string{others[1], name}
		}
		s.put(others[1], "k")
		s.start("n3")
		time.Sleep(meetingTime)
		if voters := s.nodes["n3"].Voters(); !slices.Contains(voters, others[1]) {
			s.Fatalf("n3 knows the voters %v", voters)
		}
		s.expectKey("n3", "k")
	})
}
