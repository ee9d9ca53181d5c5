package server_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"testing"

	"google.golang.org/protobuf/proto"

	"kv/node/connlimit"
	"kv/node/consensus"
	"kv/node/fsm"
	"kv/node/server"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// choices makes requests of a fuzzer's bytes. They have few keys, leases and request IDs, so that they meet.
type choices struct{ *bytes.Buffer }

func (c choices) below(n uint64) uint64 {
	b, _ := c.ReadByte() // 0 at the end
	return uint64(b) % n
}

func (c choices) flag() bool { return c.below(4) == 3 }

func (c choices) key() []byte { return []byte{'a' + byte(c.below(4))} }

func (c choices) keys() *kvv1.Range {
	return &kvv1.Range{From: c.key()[:c.below(2)], To: c.key()[:c.below(2)]}
}

// maybe returns a number below n, and mostly 0.
func (c choices) maybe(n uint64) uint64 {
	if c.flag() {
		return c.below(n)
	}
	return 0
}

func (c choices) revision() *uint64 {
	if c.flag() {
		return new(c.below(256))
	}
	return nil
}

func (c choices) put() *kvv1.PutRequest {
	return &kvv1.PutRequest{
		Key: c.key(), Value: bytes.Clone(c.Next(int(c.below(5)))), IfModRevision: c.revision(),
		Prev: c.flag(), Lease: c.maybe(3), TtlMs: 100 * c.maybe(2), KeepValue: c.maybe(2) == 1,
	}
}

func (c choices) delete() *kvv1.DeleteRequest {
	if c.flag() {
		return &kvv1.DeleteRequest{Range: c.keys(), Prev: c.flag()}
	}
	return &kvv1.DeleteRequest{Key: c.key(), IfModRevision: c.revision(), Prev: c.flag()}
}

func (c choices) list() *kvv1.ListRequest {
	return &kvv1.ListRequest{Range: c.keys(), Limit: c.maybe(3), Revision: c.maybe(20), SortBy: kvv1.SortBy(c.maybe(7)), Count: c.flag(), Reverse: c.flag()}
}

func (c choices) txn() *kvv1.TxnRequest {
	req := new(kvv1.TxnRequest)
	for range c.below(3) {
		compare := &kvv1.Compare{Key: c.key(), Field: kvv1.Compare_Field(1 + c.below(5)), Relation: kvv1.Compare_Relation(1 + c.below(6)), Number: c.below(8)}
		if c.flag() {
			compare.Key, compare.Range = nil, c.keys()
		}
		req.Compare = append(req.Compare, compare)
	}
	for _, ops := range []*[]*kvv1.RequestOp{&req.Success, &req.Failure} {
		for range c.below(3) {
			*ops = append(*ops, c.op())
		}
	}
	return req
}

func (c choices) op() *kvv1.RequestOp {
	switch c.below(5) {
	case 0:
		return &kvv1.RequestOp{Request: &kvv1.RequestOp_Put{Put: c.put()}}
	case 1:
		return &kvv1.RequestOp{Request: &kvv1.RequestOp_Delete{Delete: c.delete()}}
	case 2:
		return &kvv1.RequestOp{Request: &kvv1.RequestOp_Get{Get: &kvv1.GetRequest{Key: c.key()}}}
	case 3:
		return &kvv1.RequestOp{Request: &kvv1.RequestOp_List{List: c.list()}}
	default:
		return &kvv1.RequestOp{Request: &kvv1.RequestOp_Txn{Txn: c.txn()}}
	}
}

// request is a request that can be sent again. Its response has no header.
type request func(context.Context, *server.Server) (proto.Message, error)

func unaryRequest[Req, Resp proto.Message](method func(*server.KV, context.Context, Req) (Resp, error), req Req) request {
	return func(ctx context.Context, s *server.Server) (proto.Message, error) {
		resp, err := s.Do(ctx, method, req)
		if err != nil {
			return nil, err
		}
		m := proto.Clone(resp).ProtoReflect()
		m.Clear(m.Descriptor().Fields().ByName("header"))
		return m.Interface(), nil
	}
}

func (c choices) request() request {
	id := &kvv1.RequestID{Session: 7 + c.below(2), Sequence: 1 + c.below(16), Acknowledged: c.maybe(4)}
	switch c.below(9) {
	case 0:
		req := c.put()
		req.RequestId = id
		return unaryRequest((*server.KV).Put, req)
	case 1:
		return unaryRequest((*server.KV).GrantLease, &kvv1.GrantLeaseRequest{TtlMs: 1000, Lease: c.maybe(3), RequestId: id})
	case 2:
		return unaryRequest((*server.KV).RevokeLease, &kvv1.RevokeLeaseRequest{Lease: c.below(3), RequestId: id})
	case 3:
		req := c.delete()
		req.RequestId = id
		return unaryRequest((*server.KV).Delete, req)
	case 4:
		req := c.txn()
		req.RequestId = id
		return unaryRequest((*server.KV).Txn, req)
	case 5:
		return unaryRequest((*server.KV).Revert, &kvv1.RevertRequest{Key: c.key(), Revision: c.below(20), RequestId: id})
	case 6:
		return unaryRequest((*server.KV).Compact, &kvv1.CompactRequest{Revision: c.below(20), RequestId: id})
	case 7:
		return unaryRequest((*server.KV).Get, &kvv1.GetRequest{Key: c.key(), Revision: c.maybe(20)})
	default:
		req := c.list()
		return func(ctx context.Context, s *server.Server) (resp proto.Message, err error) {
			err = s.DoStream(ctx, kvv1.KVServer.List, req, func(page *kvv1.ListResponse) error {
				resp = page
				return nil
			})
			return resp, err
		}
	}
}

// FuzzRequestSequence sends requests with repeated IDs through the gate into a state machine. None causes an internal
// error, one that is sent again at once has the same result and no effect, and a follower reaches the same state.
func FuzzRequestSequence(f *testing.F) {
	// A put that fails its condition, and a grant with the same ID and CRC.
	f.Add([]byte{0, 0, 0, 0, 0, 4, 0x1e, 0xab, 0x2b, 0x72, 3, 99, 0, 0, 0, 0, 0, 0, 0, 1})
	for seed := range byte(30) {
		data := make([]byte, 1000)
		_, _ = rand.NewChaCha8([32]byte{seed}).Read(data)
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		leader, follower := newMember(), newMember()
		cfg := leader.config()
		cfg.Propose = func(b *consensus.Batch) {
			follower.apply(&consensus.Batch{Data: b.Data, Ends: b.Ends, Claim: func(int) bool { return true }, Done: func([]fsm.Result, error) {}})
			leader.apply(b)
		}
		var log syncBuffer
		gate := &server.Gate{
			Leads: func() bool { return true }, WriteFailed: func(error) {},
			Limits: server.DefaultLimits, Admission: server.NewAdmission(server.Bounds{}, nil), Logger: slog.New(slog.NewTextHandler(&log, nil)),
		}
		kv := server.NewKV(*cfg, gate)
		service := func() (any, error) { return kv, nil }
		s := newIdleServer(t, gate, server.Service{Desc: &kvv1.KV_ServiceDesc, Implementation: service}, server.Service{Desc: &kvv1.Leases_ServiceDesc, Implementation: service})
		for c := (choices{bytes.NewBuffer(data)}); c.Len() > 0; {
			do := c.request()
			resp, err := do(t.Context(), s)
			revision := leader.machine.Revision()
			again, errAgain := do(t.Context(), s)
			if errors.Is(err, kverr.ErrInternal) || err != nil && kverr.From(err).Outcome != kverr.NotDone {
				t.Fatalf("%v\n%s", err, log.String())
			}
			if !proto.Equal(resp, again) || fmt.Sprint(err) != fmt.Sprint(errAgain) || leader.machine.Revision() != revision {
				t.Fatalf("first %v, %v; then %v, %v", resp, err, again, errAgain)
			}
		}
		if err := leader.machine.Err(); err != nil || leader.machine.Hash() != follower.machine.Hash() {
			t.Errorf("the members differ, or have stopped: %v", err)
		}
		if !server.Idle(s, kv) {
			t.Error("requests are still counted")
		}
	})
}

// newIdleServer returns a server without a listener.
func newIdleServer(t *testing.T, gate *server.Gate, services ...server.Service) *server.Server {
	s := server.New(gate, services, connlimit.Limits{})
	t.Cleanup(func() { s.Shutdown(context.Background()) })
	return s
}
