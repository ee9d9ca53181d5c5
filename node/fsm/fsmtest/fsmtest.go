// Package fsmtest drives a state machine in the tests of other packages.
package fsmtest

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"kv/node/fsm"
	kvv1 "kv/proto/kv/v1"
)

// Machine is a state machine whose log is written by a test. One goroutine may write.
type Machine struct {
	*fsm.Machine
	t     testing.TB
	index uint64
}

// New returns an empty machine. Commands that fail end the test.
func New(t testing.TB) *Machine {
	return &Machine{Machine: fsm.New(fsm.Options{}), t: t}
}

// Put stores a value under each of the keys, at one revision.
func (m *Machine) Put(value string, keys ...string) {
	m.t.Helper()
	var ops []*kvv1.RequestOp
	for _, key := range keys {
		ops = append(ops, &kvv1.RequestOp{Request: &kvv1.RequestOp_Put{Put: &kvv1.PutRequest{Key: []byte(key), Value: []byte(value)}}})
	}
	m.Do(&kvv1.Command{Op: &kvv1.Command_Txn{Txn: &kvv1.TxnRequest{Success: ops}}})
}

// Delete removes a key.
func (m *Machine) Delete(key string) {
	m.t.Helper()
	m.Do(&kvv1.Command{Op: &kvv1.Command_Delete{Delete: &kvv1.DeleteRequest{Key: []byte(key)}}})
}

// Compact makes revision the oldest whose changes are kept.
func (m *Machine) Compact(revision uint64) {
	m.t.Helper()
	m.Do(&kvv1.Command{Op: &kvv1.Command_Compact{Compact: &kvv1.CompactRequest{Revision: revision}}})
}

// Grant returns the ID of a new lease.
func (m *Machine) Grant(ttl time.Duration) uint64 {
	m.t.Helper()
	grant := &kvv1.GrantLeaseRequest{TtlMs: uint64(ttl.Milliseconds())}
	return m.Do(&kvv1.Command{Op: &kvv1.Command_GrantLease{GrantLease: grant}}).Response.(*kvv1.GrantLeaseResponse).GetLease()
}

// Revoke ends a lease.
func (m *Machine) Revoke(lease uint64) {
	m.t.Helper()
	m.Do(&kvv1.Command{Op: &kvv1.Command_RevokeLease{RevokeLease: &kvv1.RevokeLeaseRequest{Lease: lease}}})
}

// Do applies a command that must succeed.
func (m *Machine) Do(c *kvv1.Command) fsm.Result {
	m.t.Helper()
	r := m.Try(c)
	if r.Err != nil {
		m.t.Fatalf("apply %v: %v", c, r.Err)
	}
	return r
}

// Try applies a command that may fail.
func (m *Machine) Try(c *kvv1.Command) fsm.Result {
	m.t.Helper()
	data, err := fsm.AppendCommand(nil, c)
	if err != nil {
		m.t.Fatal(err)
	}
	m.index++
	results, ok := m.Apply(&raft.Log{Index: m.index, Term: 1, Data: data}).([]fsm.Result)
	if !ok {
		m.t.Fatalf("apply %v: %v", c, results)
	}
	return results[0]
}
