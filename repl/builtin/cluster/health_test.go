//go:build slow

package cluster

import (
	"crypto/x509"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/proto/kverr"
	"kv/repl/command"
)

// healthy returns a cluster of three members that are well.
func healthy() view {
	v := view{}
	v.FromLeader = true
	for i, name := range []string{"n1", "n2", "n3"} {
		role := client.RoleFollower
		if i == 0 {
			role = client.RoleLeader
		}
		v.Members = append(v.Members, client.MemberStatus{Member: client.Member{Name: name}, Role: role, Voter: true,
			Reachable: true, LastContact: time.Duration(i) * time.Millisecond})
		s := client.Status{Role: role, CommitIndex: 5000, QuotaBytes: 10 << 10, Self: client.Member{Name: name,
			Version: "0.2.0"}}
		s.AppliedIndex, s.Term, s.Uptime = 5000, 3, time.Hour
		v.Own = append(v.Own, command.Answer[client.Status]{Member: name, Value: s})
	}
	return v
}

// fail cuts a member off from the client, and from the leader, too, unless it still reaches it.
func fail(v *view, i int, reached bool) {
	v.Members[i].Reachable = reached
	v.Own[i] = command.Answer[client.Status]{Err: kverr.ErrUnreachable.Withf("connection refused")}
}

// has gives n2 resources.
func has(r client.Resources) func(*view) { return func(v *view) { v.Own[1].Value.Resources = r } }

func inDays(days int) time.Time { return time.Now().Add(time.Duration(24*days+1) * time.Hour) }

func TestJudge(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(v *view)
		took   time.Duration
		failed error
		want   []string // all findings that are not ok, by their beginning
	}{
		"healthy": {want: nil},
		"one fails": {change: func(v *view) { fail(v, 2, false) },
			want: []string{"warning majority: 2 of 3 voters are reachable, 2 are needed; the next failure",
				"warning n3: connection refused; last contact 2.0 ms ago"}},
		"backups have stopped": {change: func(v *view) { v.Own[1].Value.LastBackup = inDays(-2) },
			want: []string{"warning backups: the last full one was at"}},
		"one member has missed the last backup": {change: func(v *view) {
			v.Own[0].Value.LastBackup, v.Own[1].Value.LastBackup = inDays(-1), inDays(-2)
		}},
		"no majority": {change: func(v *view) { fail(v, 1, false); fail(v, 2, false) }, failed: client.ErrNoQuorum,
			want: []string{"bad writes: refused, since the leader has no majority", "bad majority: 1 of 3",
				"warning n2: connection refused", "warning n3: connection refused"}},
		"no leader": {change: func(v *view) {
			v.FromLeader, v.Own[0].Value.Role = false, client.RoleFollower
		}, failed: client.ErrNoLeader,
			want: []string{"bad writes: refused, since there is no leader", "bad leader: none",
				"warning majority: 3 of 3 voters reachable from here"}},
		"no leader, one fails": {change: func(v *view) { v.FromLeader = false; fail(v, 0, false) },
			failed: client.ErrNoLeader,
			want: []string{"bad writes", "bad leader: none", "warning majority: 2 of 3",
				"warning n1: connection refused"}},
		"no leader, one has moved": {change: func(v *view) {
			v.FromLeader = false
			fail(v, 0, false)
			for i := range v.Own[1:] {
				v.Own[i+1].Value.Unreachable = []client.UnreachableMember{{Name: "n1", Address: "a:1",
					Reason: "connection refused"}}
			}
		}, failed: client.ErrNoLeader,
			want: []string{"bad writes", "bad leader: none", "warning majority: 2 of 3",
				"warning n1: the other members cannot connect to it at a:1: connection refused"}},
		"no leader, one is not found": {change: func(v *view) {
			v.FromLeader, v.Own[0].Value.Role = false, client.RoleFollower
			v.Own[0].Value.Unreachable = []client.UnreachableMember{{Name: "n2", Address: "a:1",
				Reason: "connection refused"}}
			v.Own[2].Value.Unreachable = []client.UnreachableMember{{Name: "n2", Address: "a:2",
				Reason: "no route to host"}}
		}, failed: client.ErrNoLeader,
			want: []string{"bad writes", "bad leader: none", "warning majority: 3 of 3",
				"warning n2: it runs, but other members cannot connect to it at " +
					"a:1: connection refused, a:2: no route to host"}},
		"founded again": {change: func(v *view) { v.Own[2].Value.WantedBy = "c0ffee" },
			want: []string{"bad n3: the members of another cluster, c0ffee, take it"}},
		"of another cluster": {change: func(v *view) {
			fail(v, 2, false)
			v.Members[2].KVAddress, v.Own[2].Err = "a:3", kverr.ErrClusterMismatch
		}, want: []string{"warning majority: 2 of 3", "bad n3: a node of another cluster answers at a:3"}},
		"empty": {change: func(v *view) { fail(v, 2, false); v.Own[2].Err = kverr.ErrWaiting },
			want: []string{"warning majority: 2 of 3", "warning n3: it runs, but has lost its data"}},
		"two are starting": {change: func(v *view) {
			for _, i := range []int{1, 2} {
				v.Members[i].Reachable = false
				v.Own[i].Value.Role, v.Own[i].Value.ClusterName = client.RoleWaiting, "kv"
			}
		}, want: []string{"bad majority: 1 of 3", "warning n2: it is starting", "warning n3: it is starting"}},
		"one voter": {change: func(v *view) { v.Members, v.Own = v.Members[:1], v.Own[:1] },
			want: []string{"warning majority: 1 of 1 voter is reachable, 1 is needed; no failure is tolerated"}},
		"two voters": {change: func(v *view) { v.Members, v.Own = v.Members[:2], v.Own[:2] },
			want: []string{"warning majority: 2 of 2 voters are reachable, 2 are needed; no failure is tolerated"}},
		"a learner": {change: func(v *view) { v.Members[2].Voter = false },
			want: []string{"warning majority: 2 of 2"}},
		"slow write": {took: time.Second, want: []string{"warning writes: a write took 1.00 s"}},
		"far behind": {change: func(v *view) { v.Own[1].Value.AppliedIndex = 100 },
			want: []string{"warning n2: 4900 entries behind"}},
		"a little behind": {change: func(v *view) { v.Own[1].Value.AppliedIndex = 4990 }},
		"stalled disk": {change: func(v *view) { v.Own[1].Value.Stalled = time.Minute },
			want: []string{"warning n2: its disk has been busy"}},
		"nearly full": {change: func(v *view) { v.Own[2].Value.LiveBytes = 9 << 10 },
			want: []string{"warning quota: 9.0 KiB of 10.0 KiB used, 90%"}},
		"no key fits": {change: func(v *view) { v.Own[2].Value.LiveBytes = 10<<10 - 200 },
			want: []string{"bad writes: the quota refuses", "bad quota: 9.8 KiB of 10.0 KiB used, 98%"}},
		"many leases": {change: func(v *view) {
			v.Own[2].Value.Leases, v.Own[2].Value.Resources.MaxLeases = 9,
				10
		}, want: []string{"warning leases: 9 of 10"}},
		"all leases": {change: func(v *view) {
			v.Own[2].Value.Leases, v.Own[2].Value.Resources.MaxLeases = 10,
				10
		}, want: []string{"bad leases: 10 of 10"}},
		"enough": {change: has(client.Resources{DiskFreeBytes: 9, DiskNeededBytes: 9, MemoryBytes: 99,
			Connections: 7, MaxConnections: 10, CertificateExpiry: inDays(31)})},
		"no space": {change: has(client.Resources{DiskNeededBytes: 9}),
			want: []string{"warning n2: its disk has 0 B free"}},
		"memory": {change: has(client.Resources{MemoryBytes: 9, MemoryLimitBytes: 10}),
			want: []string{"warning n2: it uses 9 B of its memory limit of 10 B"}},
		"connections": {change: has(client.Resources{Connections: 20, MaxConnections: 24}),
			want: []string{"warning n2: it has 20 of at most 24"}},
		"CA expires": {change: has(client.Resources{Certificate: "CN=ca", CertificateIsCA: true,
			CertificateExpiry: inDays(9)}), want: []string{`warning n2: its CA certificate "CN=ca" expires in 9 days`}},
		"expired": {change: has(client.Resources{Certificate: "CN=n2", CertificateExpiry: inDays(-1)}),
			want: []string{`bad n2: its certificate "CN=n2" has expired`}},
		"client expires": {change: func(v *view) {
			v.credentials = &client.Credentials{Chain: []*x509.Certificate{{NotAfter: inDays(3)}}}
		},
			want: []string{"warning client: the certificate of this client expires in 3 days"}},
		"cannot store": {change: has(client.Resources{Failure: "its log was deleted"}),
			want: []string{"warning majority: 3 of 3 voters are reachable, 2 are needed; " +
				"1 of them cannot store entries; the next failure", "bad n2: its log was deleted"}},
		"a clock is off, and one is not known": {change: func(v *view) {
			v.Own[0].Value.ClockOffset, v.Own[0].Value.ClockError, v.Own[1].Value.ClockError = -30*time.Second,
				time.Millisecond, time.Millisecond
		}, want: []string{"warning n1: its clock is 30.0 s behind that of n2"}},
		"a long round trip": {change: func(v *view) {
			v.Own[0].Value.ClockOffset, v.Own[0].Value.ClockError, v.Own[1].Value.ClockError = 6*time.Second,
				2*time.Second, time.Millisecond
		}},
		"a version with two digits": {
			change: func(v *view) { v.Own[2].Value.Self.Version = "0.10.0" },
			want:   []string{"warning versions: 0.2.0 on n1, n2; 0.10.0 on n3"},
		},
		"two versions": {change: func(v *view) { v.Own[2].Value.Self.Version = "0.1.0" },
			want: []string{"warning versions: 0.1.0 on n3; 0.2.0 on n1, n2"}},
		"cut off": {change: func(v *view) { v.Members[1].Reachable = false },
			want: []string{"warning majority: 2 of 3", "warning n2: it runs, but the leader does not reach it"}},
		"just elected": {change: func(v *view) {
			v.Leader = client.Leader{Name: "n1", Term: 3}
			v.Members[1].Reachable, v.Members[1].NeverContacted, v.Own[1].Value.Leader = false, true, v.Leader
			v.Members[1].Awaited = true
		}},
		"hidden from the client": {change: func(v *view) { fail(v, 1, true) },
			want: []string{"warning n2: the leader reaches it, this client does not"}},
		"hidden leader": {change: func(v *view) {
			fail(v, 0, true)
			v.Leader = client.Leader{Name: "n1",
				Address: "a:1"}
		},
			want: []string{"warning leader: n1, which does not answer this client",
				"warning n1: another member reaches it"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			v := healthy()
			if c.change != nil {
				c.change(&v)
			}
			var got []string
			for _, f := range judge(v, c.took, c.failed) {
				if f.Severity == ok {
					continue
				}
				got = append(got, f.Severity.Word+" "+f.Check+": "+f.Detail)
				if f.Severity == warning && f.Advice == "" {
					t.Errorf("no advice: %+v", f)
				}
			}
			for i := range max(len(got), len(c.want)) {
				if i >= len(got) || i >= len(c.want) || !strings.HasPrefix(got[i], c.want[i]) {
					t.Fatalf("got:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(c.want, "\n"))
				}
			}
		})
	}
}

// The list of a leader that hangs, or that was replaced, does not prove that a silent member answers that leader.
func TestSilentMemberIsNotCalledStalled(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change  func(v *view)
		stalled bool
	}{
		"the leader works": {func(*view) {}, true},
		"the leader hangs": {func(v *view) { v.Own[0].Value.Stalled = 10 * time.Second }, false},
		"the leader was replaced": {func(v *view) {
			v.Own[1].Value.Role, v.Own[1].Value.Term = client.RoleLeader, 4
		}, false},
	} {
		v := healthy()
		v.Members[2].Stalled = true
		c.change(&v)
		if state := v.state(2).Word; state != "stalled" {
			t.Errorf("%s: a member that answers has the state %q", name, state)
		}
		fail(&v, 2, true)
		if detail := v.judgeMember(2)[0].Detail; strings.Contains(detail, "answers the leader") != c.stalled {
			t.Errorf("%s: health says of a silent member: %s", name, detail)
		}
	}
}

// A cluster with keys may be the successor of the one that calls it.
func TestNoAdviceToDiscardKeys(t *testing.T) {
	t.Parallel()
	for keys, discards := range map[uint64]bool{0: true, 1: false} {
		v := healthy()
		v.Own[2].Value.WantedBy, v.Own[2].Value.Keys = "c0ffee", keys
		advice := v.judgeMember(2)[0].Advice
		stopsOthers := strings.Contains(advice, "stop its members") || strings.Contains(advice, "stop the other one's")
		if strings.Contains(advice, "new data directory") != discards || !stopsOthers {
			t.Errorf("with %d keys: %s", keys, advice)
		}
	}
}
