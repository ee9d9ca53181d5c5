package route

import (
	"errors"
	"slices"
	"testing"

	"google.golang.org/grpc/codes"
	"pgregory.net/rapid"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

func TestDecide(t *testing.T) {
	t.Parallel()
	hint := kverr.ErrNotLeader.WithLeader(kverr.Leader{Name: "n", Address: "h:1"})
	for _, tt := range []struct {
		e                 *kverr.Error
		once, write, read action
	}{
		{kverr.ErrNotLeader, tryNext, tryNext, tryNext},
		{hint, tryNext, tryNext, tryNext},
		{kverr.ErrNotLeader.WithLeader(kverr.Leader{Name: "n", Address: "nonsense"}), tryNext, tryNext, tryNext},
		{kverr.ErrNoLeader, tryNext, tryNext, tryNext},
		{kverr.ErrNoLeader.WithRetryAfter(1), backOff, backOff, backOff},
		{kverr.ErrTransferring, backOff, backOff, backOff},
		{kverr.ErrOverloaded, backOff, backOff, backOff},
		{kverr.ErrUnreachable, tryNext, tryNext, tryNext},
		{kverr.ErrNotKV, skipAddress, skipAddress, skipAddress},
		{kverr.ErrRemoved, skipAddress, skipAddress, skipAddress},
		{kverr.ErrLostLeadership, giveUp, tryNext, tryNext},
		{kverr.ErrLostConnection, giveUp, tryNext, tryNext},
		{kverr.ErrShutdown, giveUp, tryNext, tryNext},
		{kverr.ErrInternal, giveUp, skipAddress, skipAddress},
		{kverr.ErrTimeout, giveUp, tryNext, tryNext},
		{kverr.ErrEmptyKey, giveUp, giveUp, giveUp},
		{kverr.ErrMemberNotFound, giveUp, giveUp, giveUp},
		{kverr.ErrNodeUnreachable, giveUp, giveUp, giveUp},
		{kverr.ErrQuota, giveUp, giveUp, giveUp},
		{kverr.ErrTooManyLeases.WithRetryAfter(1), giveUp, giveUp, giveUp},
		{kverr.ErrConflict, giveUp, giveUp, giveUp},
		{kverr.ErrCompacted, giveUp, giveUp, giveUp},
		{kverr.ErrSequence, giveUp, giveUp, giveUp},
		{kverr.ErrSessionUnknown, giveUp, renewSession, giveUp},
	} {
		for k, want := range map[Kind]action{Once: tt.once, Write: tt.write, Read: tt.read} {
			if got := decide(k, tt.e); got != want {
				t.Errorf("kind %d, %s: %d, want %d", k, tt.e.Reason, got, want)
			}
		}
	}
}

// A write without a request ID is not sent again if it may have been executed, whatever
// the member says.
func FuzzAnUnknownOutcomeIsNotSentAgain(f *testing.F) {
	f.Add("NOT_LEADER", uint32(codes.Unavailable), uint8(0), "h:1", true)
	f.Add("OVERLOADED", uint32(codes.ResourceExhausted), uint8(1), "", false)
	f.Fuzz(func(t *testing.T, reason string, code uint32, outcome uint8, address string, sent bool) {
		e := &kverr.Error{Reason: reason, Code: codes.Code(code), Outcome: kverr.Outcome(outcome), Leader: &kverr.Leader{Name: "n", Address: address}}
		got := judge(e, false, sent, nil)
		if sent && e.Outcome != kverr.NotDone && (got.Outcome == kverr.NotDone || decide(Once, got) != giveUp) {
			t.Errorf("%+v would be sent again", got)
		}
		if !sent && got.Outcome != kverr.NotDone {
			t.Errorf("%+v was never sent, and yet is unknown", got)
		}
	})
}

// However the addresses answer, a round asks each one at most once, and ends.
func TestRoundTriesEachAddressOnce(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		address := rapid.SampledFrom([]string{"a:1", "b:1", "c:1", "d:1", "e:1", "f:1", "g:1"})
		m := newMembers(rapid.SliceOfN(address, 1, 5).Draw(t, "seeds")...)
		var a attempts
		asked := make(map[string]int)
		for left := a.left(m.order()); len(left) > 0; left = a.left(m.order()) {
			if asked[left[0]]++; asked[left[0]] > 1 {
				t.Fatalf("%s was asked twice", left[0])
			}
			e := kverr.ErrNotLeader.WithLeader(kverr.Leader{Name: "n", Address: address.Draw(t, "hint")})
			m.noteLeader(*e.Leader, "")
			m.doubt(left[0])
			a.fail(left[0], e, decide(Read, e))
		}
		for _, seed := range m.seeds {
			if asked[seed] != 1 {
				t.Fatalf("%s was not asked", seed)
			}
		}
		if !errors.Is(a.sum(), kverr.ErrNotLeader) {
			t.Fatalf("sum %v", a.sum())
		}
	})
}

// newMembers is what a new client knows.
func newMembers(seeds ...string) *members { return &New(Config{Addresses: seeds}).members }

func TestLeaderOfHighestTermIsTriedFirst(t *testing.T) {
	t.Parallel()
	m := newMembers("a:1", "b:1")
	m.noteLeader(kverr.Leader{Name: "b", Address: "b:1", Term: 5}, "")
	m.noteLeader(kverr.Leader{Name: "a", Address: "a:1", Term: 4}, "")
	m.noteLeader(kverr.Leader{Name: "x", Address: "junk", Term: 9}, "")
	if got := m.order()[0]; got != "b:1" {
		t.Errorf("first %s", got)
	}
	m.doubt("b:1")
	m.noteLeader(kverr.Leader{Name: "a", Address: "a:1", Term: 4}, "")
	if a, ok := m.find("a"); !ok || a != "a:1" || m.order()[0] != "a:1" {
		t.Errorf("after a doubt: %s, %v", a, m.order())
	}
	many := &kvv1.MembersResponse{Members: make([]*kvv1.MemberStatus, 1000)}
	for i := range many.Members {
		many.Members[i] = &kvv1.MemberStatus{Member: &kvv1.Member{KvAddress: "h:" + string(rune('1'+i%9)) + "0"}}
	}
	m.learn(many)
	if n := len(m.table); n > maxMembers {
		t.Errorf("%d members believed", n)
	}
}

func TestGivenAddressIsKept(t *testing.T) {
	t.Parallel()
	answer := func(addresses ...string) *kvv1.MembersResponse {
		r := new(kvv1.MembersResponse)
		for i, a := range addresses {
			r.Members = append(r.Members, &kvv1.MemberStatus{Member: &kvv1.Member{Name: string(rune('a' + i)), KvAddress: a}})
		}
		return r
	}
	m := newMembers()
	m.learn(answer("a:1", "b:1"))
	m.learn(answer("a:2", "", ""))
	if got := m.order(); !slices.Equal(got, []string{"a:2", "b:1"}) {
		t.Errorf("addresses %v", got)
	}
	m.learn(answer("a:2"))
	if got := m.order(); !slices.Equal(got, []string{"a:2"}) {
		t.Errorf("after a removal: %v", got)
	}
}

// A node that has lost its data and waits to join belongs to no cluster. So its answer does not show that the client's
// cluster runs at that address, and a login must not learn from it.
func TestWaitingNodeVouchesForNoCluster(t *testing.T) {
	t.Parallel()
	m := newMembers("copy:1", "waiting:1")
	m.identify(map[string]*kvv1.Header{"copy:1": {ClusterId: "c", Member: "a"}, "waiting:1": {Member: "b"}})
	for address, header := range map[string]*kvv1.Header{
		"waiting:2": {Member: "d"}, "copy:2": {ClusterId: "c", Member: "e"},
	} {
		if _, err := m.answered(address, new(request), header); err != nil {
			t.Fatal(err)
		}
	}
	got := slices.Compact(slices.Sorted(slices.Values(m.reachedBy("c"))))
	if !slices.Equal(got, []string{"copy:1", "copy:2"}) {
		t.Errorf("the cluster has answered at %v", got)
	}
}

// A leader whose disk hangs goes on naming itself. If each of its answers made the client ask for the members, and each
// answer of its successor did so, too, the answers to those requests would cause further ones without a pause.
func TestMembersAreAskedForOnceWhileLeadersDisagree(t *testing.T) {
	t.Parallel()
	for api, namesAddress := range map[string]bool{"kv": true, "etcd": false} {
		m := newMembers("a:1")
		m.id = "c"
		asks := func(name string, term uint64) bool {
			leader := &kvv1.Leader{Name: name, Term: term}
			if namesAddress {
				leader.Address = name + ":1"
			}
			asks, err := m.answered(name+":1", new(request), &kvv1.Header{ClusterId: "c", Member: name, Leader: leader})
			if err != nil {
				t.Fatal(err)
			}
			return asks
		}
		if !asks("a", 2) || !asks("b", 3) {
			t.Errorf("%s: the client does not ask a new leader", api)
		}
		if asks("a", 2) || asks("b", 3) {
			t.Errorf("%s: the client asks again because of a former leader", api)
		}
		if asks("liar", 3) || asks("b", 3) {
			t.Errorf("%s: the client asks again because of two leaders in one term", api)
		}
		m.doubt("b:1")
		if !asks("a", 2) {
			t.Errorf("%s: the term of a leader that has failed keeps the client from asking", api)
		}
	}
}

// A client reached a member at a given address. When that fails, the one that the member advertises
// is used.
func TestAdvertisedAddressReplacesFailedOne(t *testing.T) {
	t.Parallel()
	m := newMembers("given:1")
	m.id = "c"
	header := &kvv1.Header{ClusterId: "c", Member: "a", Leader: &kvv1.Leader{Name: "a", Address: "a:1", Term: 1}}
	if _, err := m.answered("given:1", new(request), header); err != nil {
		t.Fatal(err)
	}
	if got := m.order(); !slices.Equal(got, []string{"given:1"}) {
		t.Errorf("addresses %v", got)
	}
	m.doubt("given:1")
	m.noteLeader(kverr.Leader{Name: "a", Address: "a:1", Term: 1}, "")
	if got := m.order(); !slices.Equal(got, []string{"a:1", "given:1"}) {
		t.Errorf("after a failure: %v", got)
	}
}

// After an election, a follower that was given by another name than it advertises may forward a write. The client does
// not stay there for the whole term.
func TestRelayIsLeftAfterItsOwnAnswer(t *testing.T) {
	t.Parallel()
	m := newMembers("given:1")
	m.id = "c"
	leader := &kvv1.Leader{Name: "n1", Address: "n1:1", Term: 1}
	for _, step := range []struct{ from, next string }{{"n2", "n1:1"}, {"n1", "given:1"}, {"n2", "n1:1"}} {
		_, err := m.answered("given:1", new(request), &kvv1.Header{ClusterId: "c", Member: step.from, Leader: leader})
		if err != nil || m.order()[0] != step.next {
			t.Errorf("after a header of %s, the order is %v: %v", step.from, m.order(), err)
		}
	}
}

// The Router forgets its cluster when a write has chosen an address, but is not sent yet.
func TestWriteIsNotSentToTheNextCluster(t *testing.T) {
	r := New(Config{})
	defer r.Close()
	q := &request{Options: Options{Kind: Write}, sessions: r.sessions.Load()}
	r.Forget()
	if _, _, e := r.bounds(q); e == nil {
		t.Error("a write for a cluster that was replaced may be sent to the new one")
	}
}

// A member that is cut off answers with its own list, which may be old.
func TestOnlyTheMembersOfALeaderAreSaved(t *testing.T) {
	for _, fromLeader := range []bool{false, true} {
		saved := false
		r := New(Config{Learned: func(*kvv1.MembersResponse, []string) { saved = true }})
		r.Learn(&kvv1.MembersResponse{FromLeader: fromLeader})
		r.Close()
		if saved != fromLeader {
			t.Errorf("only a leader's list may be saved: saved %t, from the leader %t", saved, fromLeader)
		}
	}
}
