//go:build slow

package condition

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"kv/client"
	"kv/node/playground"
	"kv/proto/fault"
	"kv/repl/command"
)

// healthy returns the facts about so many members n1, n2 and so on, of which n1 leads in term 3.
func healthy(members int) Facts {
	f := Facts{FromLeader: true}
	f.Term, f.Member = 3, "n1"
	for i := range members {
		name, role := fmt.Sprint("n", i+1), client.RoleFollower
		if i == 0 {
			role = client.RoleLeader
		}
		m := client.MemberStatus{Role: role, Voter: true, Reachable: true}
		m.Name, m.KVAddress = name, name+":8080"
		s := client.Status{Role: role}
		s.Member, s.Term, s.Leader = name, 3, client.Leader{Name: "n1", Term: 3}
		f.Members, f.Own = append(f.Members, m), append(f.Own, command.Answer[client.Status]{Member: name, Value: s})
	}
	return f
}

// An edit changes facts. Its members count from 1.
type edit func(*Facts)

func fails(err error, members ...int) edit {
	return func(f *Facts) {
		for _, n := range members {
			f.Own[n-1] = command.Answer[client.Status]{Err: err}
		}
	}
}

func refuse(members ...int) edit {
	return fails(client.ErrUnreachable.WithCause(syscall.ECONNREFUSED), members...)
}

func silent(members ...int) edit { return fails(client.ErrTimeout, members...) }

func lost(n int) edit { return func(f *Facts) { f.Members[n-1].Reachable = false } }

func slowDisk(n int) edit {
	return func(f *Facts) { f.Own[n-1].Value.SlowSync = 700 * time.Millisecond }
}

func stalled(n int) edit { return func(f *Facts) { f.Members[n-1].Stalled = true } }

func leaderless(f *Facts) {
	f.FromLeader = false
	for i := range f.Own {
		f.Own[i].Value.Role, f.Own[i].Value.Leader = client.RoleCandidate, client.Leader{}
	}
}

// failsToConnect lets members follow n1, which they have last heard some time ago. For a second they have been failing
// to connect to n1.
func failsToConnect(lastHeard time.Duration, members ...int) edit {
	return func(f *Facts) {
		for _, n := range members {
			s := &f.Own[n-1].Value
			s.Freshness.LastContact = lastHeard
			s.Unreachable = []client.UnreachableMember{{Name: "n1", Address: "n1:9090", FailingFor: time.Second}}
		}
	}
}

func withoutList(f *Facts) { f.FromLeader = false }

func held(f *Facts) { f.Faults.Held, f.Faults.Holds = true, []fault.Fault{{Kind: fault.Hold}} }

func etcd(f *Facts) { f.Etcd = true }

// played makes the cluster a playground in which one node has a state, and one is isolated. Both may be "".
func played(node string, state playground.State, isolated string) edit {
	return func(f *Facts) {
		f.Faults.States = map[string]playground.State{"n1": playground.Running, "n2": playground.Running,
			"n3": playground.Running}
		f.Faults.States[node] = state
		f.Faults.Links = func(a, b string) bool { return a != isolated && b != isolated }
	}
}

func TestAssess(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		members   int // 3 if it is 0
		edits     []edit
		outlook   Outlook
		reachable int
		sentences string
		awaited   string
		cause     string // its beginning
	}{
		"healthy": {outlook: Writable, reachable: 3, awaited: "the leader n1"},
		"killed follower": {edits: []edit{refuse(3), lost(3)}, outlook: Writable, reachable: 2,
			awaited: "the leader n1",
			sentences: "n3 refuses connections, and the leader does not reach it. 2 of 3 voters are left, so " +
				"writes go on."},
		"frozen follower": {edits: []edit{silent(3), lost(3)}, outlook: Writable, reachable: 2,
			awaited:   "the leader n1",
			sentences: "n3 answers neither this shell nor the leader. 2 of 3 voters are left, so writes go on."},
		"the leader has not noticed yet": {edits: []edit{refuse(3), func(f *Facts) { f.Unconfirmed = []string{"n3"} }},
			outlook: Writable, reachable: 3, awaited: "the leader n1", sentences: "n3 refuses connections."},
		"isolated follower": {edits: []edit{lost(3)}, outlook: Writable, reachable: 2, awaited: "the leader n1",
			sentences: "n3 answers this shell, but is cut off from the leader. 2 of 3 voters are left, so writes " +
				"go on."},
		"follower that has just begun to answer": {edits: []edit{lost(3), func(f *Facts) { f.Before = &Condition{} }},
			outlook: Writable, reachable: 2, awaited: "the leader n1",
			sentences: "n3 answers this shell, but has not answered the leader in time. 2 of 3 voters are left, so " +
				"writes go on."},
		"the shell reaches one follower": {edits: []edit{silent(1, 2)}, outlook: Writable, reachable: 3,
			awaited: "the leader n1",
			sentences: "This shell cannot reach the leader n1, but another member can. " +
				"This shell cannot reach n2, but the leader can. Writes go on."},
		"killed leader": {edits: []edit{leaderless, refuse(1)}, outlook: NoLeader, reachable: 2, awaited: "an election",
			sentences: "n1 refuses connections. 2 of 3 voters are left, but they have no leader, so writes wait.",
			cause:     "no leader: n1 refuses connections"},
		"leader behind a firewall": {edits: []edit{withoutList, silent(1), failsToConnect(0, 2, 3)}, outlook: NoLeader,
			reachable: 2, awaited: "a connection to the leader n1",
			sentences: "n1 does not answer this shell. n2 and n3 hear the leader n1, but cannot connect to its Raft " +
				"port at n1:9090, so they serve no writes. This shell does not reach the leader either, so its " +
				"writes wait.",
			cause: "n2 and n3 hear the leader n1, but cannot connect"},
		"follower behind a firewall": {edits: []edit{failsToConnect(0, 2)}, outlook: Writable, reachable: 3,
			awaited: "the leader n1",
			sentences: "n2 hears the leader n1, but cannot connect to its Raft port at n1:9090, so it serves no " +
				"writes. Writes go on."},
		"leader that has just died": {edits: []edit{withoutList, refuse(1), failsToConnect(time.Second, 2, 3)},
			outlook: NoLeader, reachable: 2, awaited: "an election", cause: "no leader: n1 refuses connections",
			sentences: "n1 refuses connections. 2 of 3 voters are left, but they have no leader, so writes wait."},
		"two killed": {edits: []edit{leaderless, refuse(2, 3)}, outlook: NoMajority, reachable: 1, awaited: "n2 or n3",
			sentences: "n2 and n3 refuse connections. 1 of 3 voters is left, and 2 are needed, so nothing can be " +
				"written.",
			cause: "no majority: n2 and n3 refuse connections"},
		"two may run behind a firewall": {edits: []edit{leaderless, silent(2, 3)}, outlook: NoMajority, reachable: 1,
			sentences: "n2 and n3 do not answer this shell. This shell reaches 1 of 3 voters, and 2 are needed, " +
				"so it cannot write.",
			awaited: "n2 or n3", cause: "this shell reaches no majority: n2 and n3 do not answer"},
		"four of five": {members: 5, edits: []edit{leaderless, refuse(2, 3, 4), silent(5)}, outlook: NoMajority,
			reachable: 1,
			sentences: "n2, n3 and n4 refuse connections. n5 does not answer this shell. " +
				"This shell reaches 1 of 5 voters, and 3 are needed, so it cannot write.",
			awaited: "2 of n2, n3, n4 and n5", cause: "no majority: n2, n3 and n4 refuse connections; n5 does not"},
		"all killed": {edits: []edit{leaderless, refuse(1, 2, 3)}, outlook: NoAnswer, awaited: "n1, n2 or n3",
			sentences: "n1, n2 and n3 refuse connections. No member answers, so this shell can neither read nor write.",
			cause:     "no member answers: n1, n2 and n3 refuse"},
		"all run without a leader": {edits: []edit{leaderless}, outlook: NoLeader, reachable: 3, awaited: "an election",
			sentences: "All voters answer this shell, but they have no leader, so writes wait.",
			cause:     "no leader: all voters"},
		"slow follower": {edits: []edit{slowDisk(2), stalled(2)}, outlook: Writable, reachable: 3,
			awaited:   "the leader n1",
			sentences: "n2 has a slow disk: a sync takes 700 ms. Writes go on."},
		"slow leader": {edits: []edit{slowDisk(1)}, outlook: Writable, reachable: 3, awaited: "the slow disk of n1",
			sentences: "The leader n1 has a slow disk: a sync takes 700 ms. Each write waits for the slow disk of n1.",
			cause:     "the leader n1 has a slow disk"},
		"the last follower has a slow link": {
			edits:   []edit{refuse(3), lost(3), func(f *Facts) { f.Members[1].SlowRoundTrip = 600 * time.Millisecond }},
			outlook: Writable, reachable: 2, awaited: "the slow link to n2",
			cause: "the link from the leader n1 to n2 is slow",
			sentences: "The link from the leader n1 to n2 is slow: a round trip takes 600 ms. " +
				"n3 refuses connections, and the leader does not reach it. Each write waits for the slow link to n2.",
		},
		"both followers are stalled": {edits: []edit{stalled(2), stalled(3)}, outlook: Blocked, reachable: 3,
			sentences: "n2 and n3 answer the leader, but are behind: they are still receiving data, or cannot " +
				"store it. Each write waits for n2 or n3 to store an entry.",
			awaited: "n2 or n3 to store an entry", cause: "n2 and n3 answer the leader"},
		"a slow disk delays the answers": {edits: []edit{slowDisk(3), lost(3)}, outlook: Writable, reachable: 2,
			awaited: "the leader n1",
			sentences: "n3 answers this shell, but has not answered the leader in time: a sync takes 700 ms. " +
				"2 of 3 voters are left, so writes go on."},
		"held messages": {
			edits:   []edit{played("", "", ""), stalled(2), lost(3), held},
			outlook: Writable, reachable: 3, awaited: "the leader n1", cause: "messages are held",
			sentences: "Messages are held, so writes wait until they are delivered."},
		"a secured member has restarted alone": {edits: []edit{leaderless, fails(client.ErrNoLeader, 1), refuse(2, 3)},
			outlook: NoMajority, reachable: 1, awaited: "n2 or n3", cause: "no majority: n2 and n3 refuse",
			sentences: "n1 runs, but needs a leader to check this shell's user. n2 and n3 refuse connections. " +
				"1 of 3 voters is left, and 2 are needed, so nothing can be written."},
		"another CA": {edits: []edit{leaderless, fails(client.ErrUntrusted, 1), refuse(2, 3)}, outlook: NoAnswer,
			awaited: "n1, n2 or n3", cause: client.ErrUntrusted.Error(),
			sentences: "An untrusted node answers in place of n1. n2 and n3 refuse connections. No member answers, " +
				"so this shell can neither read nor write. If the cluster was replaced, `context use n1:8080` " +
				"switches this shell to the other cluster."},
		"lost data": {edits: []edit{fails(client.ErrWaiting, 2), lost(2)}, outlook: Writable, reachable: 2,
			awaited:   "the leader n1",
			sentences: "n2 runs, but has lost its data. 2 of 3 voters are left, so writes go on."},
		"the list is from a deposed leader": {
			edits: []edit{lost(2), lost(3), func(f *Facts) {
				for _, i := range []int{1, 2} {
					f.Own[i].Value.Term, f.Own[i].Value.Leader = 4, client.Leader{Name: "n2", Term: 4}
				}
				f.Own[1].Value.Role = client.RoleLeader
			}},
			outlook: Writable, reachable: 2, awaited: "the leader n2",
			sentences: "n1 answers this shell, but is cut off from the leader. 2 of 3 voters are left, so writes " +
				"go on.",
		},
		"a playground knows before the leader": {edits: []edit{played("n3", playground.Paused, "")}, outlook: Writable,
			reachable: 2, awaited: "the leader n1",
			sentences: "n3 is paused. 2 of 3 voters are left, so writes go on."},
		"isolated leader of a playground": {edits: []edit{played("", "", "n1")}, outlook: NoLeader, reachable: 2,
			sentences: "The leader n1 runs, but is cut off from the others. 2 of 3 voters are left, which is " +
				"enough to elect a leader.",
			awaited: "an election", cause: "no leader: the leader n1 runs"},
		"a playground has healed a disk": {edits: []edit{played("", "", ""), slowDisk(2)}, outlook: Writable,
			reachable: 3,
			awaited:   "the leader n1"},
		"etcd through a tunnel": {edits: []edit{etcd, refuse(1, 2)}, outlook: Writable, reachable: 1,
			awaited: "the leader n1",
			sentences: "The leader n1 refuses connections. n2 refuses connections. n3 still has a leader, so " +
				"writes go on."},
	} {
		f := healthy(max(c.members, 3))
		for _, change := range c.edits {
			change(&f)
		}
		got := Assess(f)
		if got.Outlook() != c.outlook || got.Reachable != c.reachable {
			t.Errorf("%s: outlook %d with %v, want %d with %d", name, got.Outlook(), got.Quorum, c.outlook, c.reachable)
		}
		if text := strings.Join(got.Sentences(), " "); text != c.sentences {
			t.Errorf("%s:\ngot  %s\nwant %s", name, text, c.sentences)
		}
		if awaited := got.Awaited(""); awaited != c.awaited {
			t.Errorf("%s: a request waits for %q, want %q", name, awaited, c.awaited)
		}
		if cause, advice := got.Cause(""); !strings.HasPrefix(cause, c.cause) || (advice == "") != (c.cause == "") {
			t.Errorf("%s: the cause is %q with the advice %q, want %q", name, cause, advice, c.cause)
		}
	}
}

// A request to one member fails for that member's reason, although the cluster works.
func TestCauseAtOneMember(t *testing.T) {
	t.Parallel()
	f := healthy(3)
	lost(3)(&f)
	for _, asked := range []string{"n3", "n3:8080"} {
		if cause, _ := Assess(f).Cause(asked); cause != "n3 answers this shell, but is cut off from the leader" {
			t.Errorf("at %s, the cause is %q", asked, cause)
		}
	}
	if cause, _ := Assess(f).Cause("n2"); cause != "" {
		t.Errorf("at n2, the cause is %q", cause)
	}
}

// A member that has restarted alone knows neither the client addresses of the others nor its keys.
func TestRestartedAlone(t *testing.T) {
	t.Parallel()
	f := healthy(3)
	leaderless(&f)
	fails(client.ErrUnreachable, 2, 3)(&f)
	f.Members[1].KVAddress, f.Members[2].KVAddress, f.Own[0].Value.LastLogIndex = "", "", 13
	f.Own[0].Value.Unreachable = []client.UnreachableMember{
		{Name: "n2", Reason: "connection refused"}, {Name: "n3", Reason: "connection refused"},
	}
	cause, advice := Assess(f).Cause("")
	isHelpful := strings.HasPrefix(advice, "Start one of them.") && strings.HasSuffix(advice, readableLater)
	if cause != "no majority: n2 and n3 refuse connections" || !isHelpful {
		t.Errorf("the cause is %q with the advice %q", cause, advice)
	}
}
