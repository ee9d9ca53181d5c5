package explore

import (
	"math"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/node/playground/memnet"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// The cases are faults that a release had. A random sample finds some of them only rarely.

// modes are the clusters in which a case is tried: SECURITY/ADDRESSING.
var (
	anyMode   = []string{"open/ip", "secured/names"}
	withIPs   = []string{"open/ip", "secured/ip"}
	withNames = []string{"open/names", "secured/names"}
	secured   = []string{"secured/ip", "external/names"}
)

var cases = []struct {
	name   string
	voters int
	modes  []string
	script func(*run)
}{
	{"SwappedCandidates", 3, withIPs, func(r *run) {
		resume := r.halt(powerCut, "n1")
		r.onlyCandidate("n2")
		var resumeVoter func()
		<-r.when("n2 gets the vote from n3", func() { resumeVoter = r.halt(powerCut, "n3") })
		time.Sleep(100 * time.Millisecond)
		r.put("n2")
		defer r.halt(powerCut, "n2")()
		r.swap("n1", "n2")
		defer r.onlyCandidate("n1")()
		resume()
		resumeVoter()
		r.writes(patience)
	}},
	{"LeavingMemberIsElected", 2, anyMode, electLeavingMember},
	{"LeavingMemberIsElectedByThreeOfFour", 4, anyMode[:1], func(r *run) {
		r.lose("n4")
		electLeavingMember(r)
	}},
	{"LeavingMemberIsRecovered", 2, anyMode, func(r *run) {
		r.snapshot("n2")
		r.interruptRemoval()
		r.lose("n1")
		r.with("n2", func(m *machine) { m.dismissed = false })
		r.recoverBest()
	}},
	{"LeavingMemberPreventsRecovery", 2, anyMode, func(r *run) { // it runs, and may have newer data
		defer r.interruptRemoval()()
		r.expect(!r.recoverFrom("n1"), twoClusters, "n1 is recovered beside n2")
	}},
	{"RecoveredMemberWasLocked", 2, anyMode, func(r *run) {
		r.interruptRemoval()
		r.lose("n1")
		defer r.halt(sigkill, "n2")()
		r.recoverFrom("n2")
		r.with("n2", markRemoved) // as kv 0.3.0 did at the next start
		r.recoverFrom("n2")
	}},
	{"LeaderIsLostWithTheEntryOfARemoval", 4, anyMode[:1], func(r *run) {
		interrupted := r.when("(voters n1 n3 n4)", func() {
			defer r.starve("n3", "n4")()
			time.Sleep(100 * time.Millisecond)
			r.lose("n1")
		})
		r.remove("n2")
		<-interrupted
	}},
	{"LeaderIsLostWithTheEntryOfADemotion", 4, anyMode[:1], func(r *run) {
		interrupted := r.when("(voters n1 n3 n4", func() {
			defer r.starve("n3", "n4")()
			time.Sleep(100 * time.Millisecond)
			r.lose("n1")
		})
		r.demote("n2")
		<-interrupted
	}},
	{"NextLeaderIsLostWithTheEntryOfADemotion", 3, anyMode[:1], func(r *run) { // n1 is elected again with that entry
		interrupted := r.when("(voters n1 n3", func() {
			defer r.drop("entries for n3, and all requests for votes but n1's", func(from, to string, req any) bool {
				appended, _ := req.(*kvv1.AppendEntriesRequest)
				return (to == "n3" && len(appended.GetEntries()) > 0) || (from != "n1" && asksForVote(req))
			})()
			time.Sleep(100 * time.Millisecond)
			r.halt(sigkill, "n1")()
			r.await(patience, func() bool {
				n := r.node("n1")
				return n != nil && n.Stats().Status.GetRole() == kvv1.Role_ROLE_LEADER
			})
			time.Sleep(500 * time.Millisecond)
			r.lose("n1")
		})
		r.demote("n2")
		<-interrupted
		r.expect(r.await(patience, func() bool { return r.leader() != "" }), noWrite, "n2 and n3 are a majority")
		r.repeat(func() bool { return r.promote("n2") }) // without n1, its demotion cannot be completed
	}},
	{"RemovalBesideHungDisk", 3, anyMode[:1], func(r *run) { r.removeBeside(conditions["hung"](r, "n3")) }},
	{"RemovalBesideStarvedVoter", 3, anyMode[1:], func(r *run) { r.removeBeside(r.starve("n3")) }},
	{"TransfersToStarvedVoter", 3, anyMode[:1], func(r *run) { // a transfer that blocks in the library stops all writes
		defer r.starve("n2")()
		r.put("n1")
		for range 2 {
			r.expect(!r.transfer("n2"), incomplete, "n2 lacks an entry, but leads")
		}
		r.expect(r.writes(time.Second/2), noWrite, "both transfers have failed")
	}},
	{"TwoOfFiveAreCutOff", 5, anyMode[:1], func(r *run) { // n1 and n2 do not know yet that the others have a leader
		r.startReaders()
		defer r.greetLeaders()()
		defer r.split("n2", true)()
		time.Sleep(outage / 2)
	}},
	{"StarvedLearner", 1, anyMode, func(r *run) {
		defer r.starve("n2")()
		r.add("n2")
		r.expect(r.writes(outage), noWrite, "n2 gets no entries")
	}},
	{"SnapshotOvertakenByEntries", 3, anyMode[:1], func(r *run) {
		far := r.addresses()["n2"]
		r.network.SetLatency(func(from, to netip.Addr) time.Duration {
			if from == far || to == far {
				return 40 * time.Millisecond
			}
			return memnet.Latency
		})
		time.Sleep(2 * time.Second) // the leader measures the distance
		defer r.slowDisk("n2", 100*time.Millisecond)()
		defer r.load(10 * time.Millisecond)()
		for range 4 { // as n2 confirms entries, it begins to store the next ones, and n1 finds that it has removed those
			time.Sleep(time.Second)
			<-r.when("n2 has synced", func() {
				time.Sleep(15 * time.Millisecond)
				r.snapshot("n1")
			})
		}
	}},
	{"OnlyVoterIsRemovedDuringPromotion", 1, anyMode, func(r *run) {
		removed := r.when("n1 sends n2 Confirm", func() {
			defer r.drop("entries after the promotion", func(_, _ string, req any) bool {
				appended, _ := req.(*kvv1.AppendEntriesRequest)
				return slices.ContainsFunc(appended.GetEntries(), func(e *kvv1.Entry) bool {
					return describeEntry(e) == "(voters n2)" && appended.GetTerm() == 2 // the term of n1
				})
			})()
			r.remove("n1")
		})
		r.add("n2")
		<-removed
		r.expect(r.writes(outage), noWrite, "n1 has tried to remove itself")
	}},
	{"VoterHasMissedAJoin", 3, secured, func(r *run) {
		defer r.halt(powerCut, "n3")()
		r.expect(r.add("n4") && r.remove("n2"), incomplete, "n4 does not replace n2")
		r.lose("n1")
	}},
	{"VoterHasMissedAllItsPeers", 3, secured[:1], func(r *run) { // n5 has its admission from n4, which has its own from n1
		defer r.halt(powerCut, "n3")()
		replaced := r.add("n4") && r.transfer("n4") && r.add("n5") && r.remove("n1") && r.remove("n2")
		r.expect(replaced, incomplete, "n4 and n5 do not replace n1 and n2")
		r.lose("n4")
	}},
	{"EmptyLearnerHasMissedAllItsPeers", 1, secured, func(r *run) { // n2 knows only n1, which admits n3
		heal := r.starve("n2")
		r.expect(!r.add("n2"), incomplete, "n2 gets no entries, but votes")
		defer r.halt(powerCut, "n2")()
		heal()
		r.with("n2", func(m *machine) { m.seeks = false })
		r.expect(r.add("n3") && r.remove("n1"), incomplete, "n3 does not replace n1")
	}},
	{"VoterHasMissedAJoinAndAnotherThePromotion", 4, secured[:1], func(r *run) {
		defer r.halt(powerCut, "n4")()
		heal := func() {}
		promoted := r.when("(voters n1 n2 n3 n4 n5)", func() { heal = r.starve("n3") })
		r.add("n5")
		<-promoted
		r.put("n1")
		r.lose("n1", "n2")
		heal()
	}},
	{"RemovedMemberShowsItsAdmission", 3, secured, func(r *run) { // n2 knows of its removal, and n3 not even of its joining
		resume := r.halt(powerCut, "n3")
		r.add("n4")
		r.drop("notices of removal", isNotice)
		r.expect(r.remove("n4"), incomplete, "n4 is not removed")
		resumeRemoved := r.halt(powerCut, "n4")
		r.lose("n1")
		r.halt(powerCut, "n2")()
		defer r.onlyCandidate("n4")()
		resume()
		r.await(outage, func() bool { return r.node("n2") != nil && r.node("n3") != nil })
		r.when("n4 gets an answer to RequestPreVote", func() { r.expect(false, outsiderIsHeard, "n4 has asked for votes") })
		resumeRemoved()
		time.Sleep(outage)
		defer r.halt(powerCut, "n2")() // n3 must remember what n2 has said
		time.Sleep(outage)
	}},
	{"RemovedMemberLiesAboutItsLog", 3, secured[:1], func(r *run) { // n3 asks it about n4, and then learns of its removal
		resume := r.halt(powerCut, "n3")
		r.add("n4")
		defer r.drop("the messages by which n2 would learn of its removal", func(from, to string, req any) bool {
			_, asks := req.(*kvv1.JoinRequest)
			return isNotice(from, to, req) || asks && from == "n2"
		})()
		r.with("n2", func(m *machine) {
			m.forge = func(resp any) {
				if members, ok := resp.(*kvv1.MembersResponse); ok {
					members.LastLogTerm = math.MaxInt64
				}
			}
		})
		r.expect(r.remove("n2"), incomplete, "n2 is not removed")
		resumeWitness := r.halt(powerCut, "n1")
		resume()
		time.Sleep(outage)
		resumeWitness()
		r.expect(r.await(patience, func() bool { return !slices.Contains(r.node("n3").Voters(), "n2") }), unsettled, "n3 is behind")
		r.when("n2 gets an answer to RequestPreVote", func() { r.expect(false, outsiderIsHeard, "n2 has asked for votes") })
		time.Sleep(outage)
	}},
	{"VoterThatHasMissedAJoinPreventsRecovery", 3, secured[:1], func(r *run) {
		resume := r.halt(powerCut, "n3")
		r.expect(r.add("n4") && r.remove("n2"), incomplete, "n4 does not replace n2")
		r.lose("n1")
		defer r.halt(sigkill, "n4")()
		resume()
		r.await(outage, func() bool { return r.node("n3") != nil })
		r.expect(!r.recoverFrom("n4"), twoClusters, "n4 is recovered beside n3")
	}},
	{"StaleDNS", 3, withNames, func(r *run) { faults["dns-stale"].inject(r, "n1") }},
	{"SlowDNS", 3, withNames[1:], func(r *run) { faults["dns-slow"].inject(r, "n1") }},
	{"StartingMemberKnowsNobody", 2, withNames[1:], func(r *run) { // slow DNS draws out the start
		r.setDNS(dns{delay: outage})
		credentials := r.node("n2").CredentialsFile()
		r.halt(sigkill, "n1")()
		time.Sleep(time.Second / 2)
		conn := must(r.dial(r.addresses()["n1"], credentials))
		defer conn.Close()
		_, err := kvv1.NewClusterClient(conn).Status(r.ctx, new(kvv1.StatusRequest))
		r.expect(kverr.FromStatus(err).Is(kverr.ErrNoLeader), unsettled, "n1 does not ask n2 to try again: %v", err)
	}},
	{"LeaderDiesWhileDNSIsDown", 3, withNames, func(r *run) {
		r.setDNS(dns{down: true})
		r.lose("n1")
	}},
	{"EmptyLearnerMovesWithItsLeader", 1, withIPs, func(r *run) {
		heal := r.starve("n2")
		r.tasks.Go(func() { r.add("n2") })
		r.await(outage, func() bool {
			n := r.node("n2")
			return n != nil && n.Stats().Status.GetRole() == kvv1.Role_ROLE_LEARNER
		})
		faults["move-all"].inject(r, "")
		heal()
	}},
	{"RemovedMemberMissesTheLeader", 3, withIPs, func(r *run) {
		defer r.halt(powerCut, "n3")()
		r.remove("n3")
		r.onlyCandidate("n1")
		faults["move"].inject(r, "n1")
		r.settles(patience)
	}},
	{"RemovedMemberIsToldWhereTheLeaderIs", 2, withIPs, func(r *run) {
		r.drop("notices of removal", isNotice)
		r.remove("n2")
		faults["move-all"].inject(r, "")
	}},
}

func TestCases(t *testing.T) {
	t.Parallel()
	for _, c := range cases {
		for _, mode := range testsched.Size(t, c.modes[:1], c.modes) {
			t.Run(c.name+"/"+mode, func(t *testing.T) {
				t.Parallel()
				s := scenario{procedure: c.name, voters: c.voters}
				s.security, s.addressing, _ = strings.Cut(mode, "/")
				perform(t, s, "KV_LONG=1 go test ./node/nodetest/explore -run "+t.Name(), func(r *run) {
					if r.setUp() {
						r.story.tell("PROCEDURE %s", c.name)
						c.script(r)
						r.checkEnd()
					}
				})
			})
		}
	}
}

// when has a fault begin at the next step whose description has a text.
func (r *run) when(text string, fault func()) (ended <-chan struct{}) {
	return r.at(func(step string) bool { return strings.Contains(step, text) }, fault)
}

// onlyCandidate loses the requests for votes of all nodes but one.
func (r *run) onlyCandidate(name string) (heal func()) {
	return r.drop("the requests for votes of all but "+name, func(from, _ string, req any) bool {
		return from != name && asksForVote(req)
	})
}

func asksForVote(req any) bool {
	switch req.(type) {
	case *kvv1.RequestVoteRequest, *kvv1.RequestPreVoteRequest:
		return true
	default:
		return false
	}
}

func isNotice(_, _ string, req any) bool {
	_, is := req.(*kvv1.RemovedRequest)
	return is
}

// interruptRemoval has the followers store that n2 loses its row, and cuts the power of n1 before it learns of that.
func (r *run) interruptRemoval() (resume func()) {
	interrupted := r.when("(remove_member)", func() {
		defer r.block("n1", inbound)()
		time.Sleep(100 * time.Millisecond)
		resume = r.halt(powerCut, "n1")
	})
	r.remove("n2")
	<-interrupted
	return resume
}

func electLeavingMember(r *run) {
	defer r.onlyCandidate("n2")()
	r.interruptRemoval()()
	r.await(patience, func() bool { return r.leader() == "n2" })
}

// removeBeside tries to remove n2 while n3 stores no entries.
func (r *run) removeBeside(repair func()) {
	defer repair()
	r.remove("n2")
	r.expect(r.writes(outage), noWrite, "n3 stores no entries")
}

func markRemoved(m *machine) {
	dir := must(storage.OpenDir(m.dir, nil))
	defer dir.Close()
	id := must(dir.Identity())
	id.Removed, m.dismissed = true, false
	must(id, dir.SaveIdentity(id))
}
