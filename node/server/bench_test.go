package server

import (
	"testing"

	"github.com/hashicorp/raft"

	"kv/node/fsm"
	kvv1 "kv/proto/kv/v1"
)

// BenchmarkKubernetesWrite validates, encodes and applies "if mod(key) == N then put else get".
func BenchmarkKubernetesWrite(b *testing.B) {
	key, m := []byte("/registry/pods/default/web-5d78c9869d-abcde"), fsm.New(fsm.Options{})
	id := &kvv1.RequestID{Session: 1}
	req := &kvv1.TxnRequest{
		Compare:   []*kvv1.Compare{{Key: key, Field: kvv1.Compare_FIELD_MOD_REVISION, Relation: kvv1.Compare_RELATION_EQUAL}},
		Success:   []*kvv1.RequestOp{{Request: &kvv1.RequestOp_Put{Put: &kvv1.PutRequest{Key: key, Value: make([]byte, 256)}}}},
		Failure:   []*kvv1.RequestOp{{Request: &kvv1.RequestOp_Get{Get: &kvv1.GetRequest{Key: key}}}},
		RequestId: id,
	}
	entry := new(raft.Log)
	b.ReportAllocs()
	for b.Loop() {
		entry.Index++
		id.Sequence, id.Acknowledged = entry.Index, entry.Index
		if _, err := DefaultLimits.rule(req); err != nil {
			b.Fatal(err)
		}
		entry.Data, _ = new(KV).appendRequest(entry.Data[:0], req, nil)
		if entry.Index%1000 == 0 {
			entry.Data, _ = new(KV).appendRequest(entry.Data, &kvv1.CompactRequest{Revision: entry.Index}, nil)
		}
		r := m.Apply(entry).([]fsm.Result)[0]
		if r.Revision != entry.Index+1 {
			b.Fatalf("not written: %v", r)
		}
		req.Compare[0].Number = r.Revision
	}
}
