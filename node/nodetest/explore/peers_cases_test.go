package explore

import (
	"errors"
	"flag"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// peerCases need more than the one fault of a run. Each begins with three empty peers, and ends with a cluster that settles.
var peerCases = map[string]func(*run){
	"FounderIsWipedBeforeOthersJoin": func(r *run) {
		heal := r.drop("requests to join", func(_, _ string, req any) bool {
			_, asks := req.(*kvv1.AdmitRequest)
			return asks
		})
		wiped := r.when("init gets an answer to Found", func() {
			r.writes(time.Second)
			r.halt(sigkill, "n2", "n3")()
			r.wipe("n1")
		})
		r.init("n1")
		<-wiped
		heal()
		r.expect(r.repeat(r.initTwice), incomplete, "the peers are empty")
	},
	"FirstIsWipedWhileOthersAreDown": func(r *run) {
		r.grown()
		resume := r.halt(powerCut, "n2", "n3")
		r.wipe("n1")
		r.expect(!r.init("n1"), twoServe, "n2 and n3 have not answered")
		resume()
	},
	"MajorityIsWiped": func(r *run) {
		r.grown()
		r.wipe("n1", "n2")
		err := r.initError("n1")
		r.expect(err != nil && strings.Contains(err.Error(), "`kv recover`"), incomplete, "the advice is: %v", err)
		r.recoverBest()
	},
	"ClusterHasGrownBeyondItsPeers": func(r *run) {
		r.grown("n4", "n5")
		r.wipe("n1", "n2", "n3")
		err := r.initError("n2")
		r.expect(errors.Is(err, kverr.ErrClusterMismatch), twoServe, "n4 and n5 call the peers, but init says: %v", err)
		r.recoverBest() // its leader is on nobody's list
	},
	"NamesLeadToEachOther": func(r *run) { // so n2 finds itself at the first address
		ips := r.addresses()
		r.setDNS(dns{wrong: map[string]netip.Addr{"n1": ips["n2"], "n2": ips["n1"]}})
		r.expect(!r.initTwice(), twoServe, "two nodes could take themselves for the first")
		r.setDNS(dns{})
		r.expect(r.repeat(r.initTwice), incomplete, "DNS is right")
	},
	"DiskIsRolledBackToBeforeTheJoin": func(r *run) {
		r.await(time.Second, func() bool { return r.node("n2") != nil })
		old := filepath.Join(r.dir, "old")
		synctest.Wait() // n2 is at rest, so no file vanishes during the copy
		r.with("n2", func(m *machine) { must(old, os.CopyFS(old, os.DirFS(m.dir))) })
		r.grown()
		r.lose("n2")
		r.newMachine("n2")
		r.with("n2", func(m *machine) { must(old, os.Rename(old, m.dir)) })
	},
	"RemovedMemberReturnsEmpty": func(r *run) {
		r.grown()
		resume := r.halt(powerCut, "n3")
		r.remove("n3")
		resume()
		r.expect(r.await(patience, func() bool { return r.is("n3", func(m *machine) bool { return m.removed }) }), unsettled, "n3 has its old data")
		r.wipe("n3")
	},
	"NodeAsksBeforeTheFounderHasItsRow": func(r *run) {
		r.await(6*time.Second, func() bool { return false })
		r.slowDisk("n1", 100*time.Millisecond)
		r.expect(r.repeat(r.initTwice), incomplete, "the disk is only slow")
	},
	"LearnerMissesTheOpening": func(r *run) { // and returns when most founders are gone
		var resume func()
		stopped := r.when("gets a confirmation from n3", func() { resume = r.halt(sigkill, "n3") })
		r.init("n1")
		<-stopped
		r.expect(r.add("n4") && r.remove("n1") && r.remove("n2"), incomplete, "n4 does not take over")
		resume()
		r.expect(r.await(patience, func() bool { return r.put("n3") }), noWrite, "n3 serves no clients")
	},
	"LearnerCatchesUpWhileItAsksTheOthers": func(r *run) { // its own log then says that the cluster is open
		var resume func()
		stopped := r.when("gets a confirmation from n3", func() { resume = r.halt(sigkill, "n3") })
		r.init("n1")
		<-stopped
		defer r.drop("the questions of n3", func(from, _ string, req any) bool {
			_, asks := req.(*kvv1.DescribeRequest)
			return asks && from == "n3"
		})()
		heal := r.block("n3", inbound)
		asked := r.when("n3 sends n1 Describe", heal)
		resume()
		<-asked
		r.expect(r.settles(patience) && r.put("n3"), noWrite, "n3 serves no clients")
	},
}

// grown founds the cluster, adds nodes that are not among the peers, and writes a key to all.
func (r *run) grown(more ...string) {
	done := r.init("n1")
	for _, name := range more {
		done = done && r.add(name)
	}
	r.expect(done && r.writes(patience) && r.settles(patience), incomplete, "the cluster does not come up")
}

// needSecurity are the cases that take other paths in a secured cluster. Its handshakes make them three times as slow.
var needSecurity = []string{"ClusterHasGrownBeyondItsPeers", "DiskIsRolledBackToBeforeTheJoin", "NodeAsksBeforeTheFounderHasItsRow"}

var allModes = flag.Bool("all-modes", false, "try each case with -peers both open and secured")

func TestPeerCases(t *testing.T) {
	t.Parallel()
	for name, script := range peerCases {
		for _, security := range []string{"open", "secured"} {
			if !*allModes && (security == "secured") != slices.Contains(needSecurity, name) {
				continue
			}
			t.Run(name+"/"+security, func(t *testing.T) {
				t.Parallel()
				s := scenario{procedure: name, voters: 3, security: security, addressing: "names"}
				perform(t, s, "go test ./node/nodetest/explore -count 10 -run "+t.Name(), func(r *run) {
					r.startPeers()
					script(r)
					r.checkEnd()
				})
			})
		}
	}
}

// A member that has lost its data and is bootstrapped again must not tell its cluster's clients that their keys do not exist.
func TestBootstrapByMistake(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for _, security := range testsched.Size(t, []string{"secured"}, []string{"secured", "external"}) {
		t.Run(security, func(t *testing.T) {
			t.Parallel()
			s := scenario{procedure: "join", voters: 3, security: security, addressing: "names"}
			perform(t, s, "KV_LONG=1 go test ./node/nodetest/explore -count 10 -run "+t.Name(), func(r *run) {
				r.setUp()
				r.lose("n1")
				r.newMachine("n1")
				r.with("n1", func(m *machine) { m.founds = true })
				refuses := func() bool {
					n := r.node("n1")
					return n != nil && errors.Is(n.Ready(r.ctx), kverr.ErrClusterMismatch)
				}
				r.expect(r.await(attemptTime, refuses), twoServe, "n1 is ready")
				time.Sleep(65 * time.Second) // one call counts for a minute
				r.expect(refuses() && !r.put("n1"), twoServe, "n1 serves keys")
			})
		})
	}
}
