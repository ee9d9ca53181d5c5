package fsm

import (
	"fmt"
	"testing"
	"time"

	kvv1 "kv/proto/kv/v1"
)

func putWith(req *kvv1.PutRequest) *kvv1.Command {
	req.Key, req.Value = []byte("k"), []byte("v")
	return &kvv1.Command{Op: &kvv1.Command_Put{Put: req}}
}

func grantOf(id uint64) *kvv1.Command {
	return &kvv1.Command{Op: &kvv1.Command_GrantLease{GrantLease: &kvv1.GrantLeaseRequest{Lease: id, TtlMs: 1000}}}
}

func revocationOf(id uint64) *kvv1.Command {
	return &kvv1.Command{Op: &kvv1.Command_RevokeLease{RevokeLease: &kvv1.RevokeLeaseRequest{Lease: id}}}
}

// leaseOfK describes the lease of the key k.
func leaseOfK(m *Machine) string {
	it, _, _ := m.Get([]byte("k"))
	switch kv := it.Message(true); {
	case kv.GetTtlMs() != 0:
		return fmt.Sprint(time.Duration(kv.GetTtlMs()) * time.Millisecond)
	case kv.GetGranted():
		return fmt.Sprint("granted ", kv.GetLease())
	default:
		return fmt.Sprint("lease ", kv.GetLease())
	}
}

func TestRevertKeepsTheExpiry(t *testing.T) {
	t.Parallel()
	const hour = 3_600_000
	type commands = []*kvv1.Command
	forAnHour := func() *kvv1.Command { return putWith(&kvv1.PutRequest{TtlMs: hour}) }
	on := func(id uint64) *kvv1.Command { return putWith(&kvv1.PutRequest{Lease: id}) }
	deletion := &kvv1.Command{Op: &kvv1.Command_Delete{Delete: &kvv1.DeleteRequest{Key: []byte("k")}}}
	keeping, ended := putWith(&kvv1.PutRequest{KeepLease: true}), ErrLeaseNotFound.Error()
	for name, tt := range map[string]struct {
		version uint32
		old     *kvv1.Command // at minute 1
		later   commands      // at minute 2
		minute  int           // of the revert
		want    string
	}{
		"a TTL after a deletion":      {kvv1.Version6, forAnHour(), commands{deletion}, 11, "50m0s"},
		"a TTL after an overwrite":    {kvv1.Version6, forAnHour(), commands{on(0)}, 11, "50m0s"},
		"a TTL in place of a new one": {kvv1.Version6, forAnHour(), commands{forAnHour()}, 11, "50m0s"},
		"a TTL that was kept":         {kvv1.Version6, forAnHour(), commands{keeping}, 11, "50m0s"},
		"a clock that was set back":   {kvv1.Version6, forAnHour(), commands{deletion}, 0, "1h0m0s"},
		"a TTL that has run out":      {kvv1.Version6, forAnHour(), commands{deletion}, 61, ended},
		"a TTL that was revoked":      {kvv1.Version6, forAnHour(), commands{keeping, revocationOf(1)}, 11, ended},
		"a lease that lives":          {kvv1.Version6, on(7), commands{deletion}, 11, "granted 7"},
		"a lease that has ended":      {kvv1.Version6, on(7), commands{revocationOf(7)}, 11, ended},
		"a new owner":                 {kvv1.Version6, on(7), commands{on(8)}, 11, "granted 8"},
		"no lease":                    {kvv1.Version6, on(0), commands{on(8)}, 11, "lease 0"},
		"an entry of an old log":      {kvv1.Version5, forAnHour(), commands{deletion}, 11, "lease 0"},
	} {
		m := New(Options{})
		at(t, m, 1, raiseTo(tt.version), grantOf(7), grantOf(8), tt.old)
		revision := m.Revision()
		at(t, m, 2, tt.later...)
		m = restored(t, persisted(t, m))
		index, _ := m.Applied()
		revert := &kvv1.RevertRequest{Key: []byte("k"), Revision: revision}
		l := entry(index+1, must(&kvv1.Command{Op: &kvv1.Command_Revert{Revert: revert}}))
		l.AppendedAt = time.Unix(0, minute(tt.minute))
		err := m.Apply(l).([]Result)[0].Err
		got := leaseOfK(m)
		if err != nil {
			got = err.Error()
		}
		if got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

func revertAt(m *Machine, revision uint64, n int) error {
	index, _ := m.Applied()
	l := entry(index+1, must(revertCommand("k", revision)))
	l.AppendedAt = time.Unix(0, minute(n))
	return m.Apply(l).([]Result)[0].Err
}

func TestRevertJoinsNoOtherLeaseWithTheSameID(t *testing.T) {
	deletion := &kvv1.Command{Op: &kvv1.Command_Delete{Delete: &kvv1.DeleteRequest{Key: []byte("k")}}}
	other := &kvv1.Command{Op: &kvv1.Command_Put{Put: &kvv1.PutRequest{Key: []byte("other"), TtlMs: 9_000_000}}}
	type commands = []*kvv1.Command
	forAnHour, ended := putWith(&kvv1.PutRequest{TtlMs: 3_600_000}), ErrLeaseNotFound.Error()
	granted := commands{grantOf(1), putWith(&kvv1.PutRequest{Lease: 1})}
	for name, tt := range map[string]struct {
		old, later commands
		want       string
	}{
		"a TTL, then a grant":            {commands{forAnHour}, commands{deletion, grantOf(1)}, "50m0s"},
		"a revoked TTL, then a grant":    {commands{forAnHour}, commands{revocationOf(1), grantOf(1)}, ended},
		"a revoked grant, then a grant":  {granted, commands{revocationOf(1), grantOf(1)}, ended},
		"a grant, then another's TTL":    {granted, commands{deletion, revocationOf(1), other}, ended},
		"a grant, and the same again":    {granted, commands{deletion, revocationOf(1), grantOf(1)}, ended},
		"the owner has registered again": {granted, append(commands{revocationOf(1)}, granted...), "granted 1"},
	} {
		m := New(Options{})
		at(t, m, 1, append(commands{raiseTo(kvv1.Version6)}, tt.old...)...)
		revision := m.Revision()
		at(t, m, 2, tt.later...)
		err := revertAt(m, revision, 11)
		got := leaseOfK(m)
		if err != nil {
			got = err.Error()
		}
		if got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

func TestKeptLeaseGetsNoNewTime(t *testing.T) {
	m := New(Options{})
	at(t, m, 1, raiseTo(kvv1.Version5), putWith(&kvv1.PutRequest{TtlMs: 3_600_000}))
	at(t, m, 51, raiseTo(kvv1.Version6), putWith(&kvv1.PutRequest{KeepLease: true}))
	if got := leaseOfK(m); got != "10m0s" {
		t.Errorf("after an upgrade: %s left, want 10m0s", got)
	}
}
