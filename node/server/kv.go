package server

import (
	"context"
	"errors"

	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"kv/internal/wait"
	"kv/node/auth"
	"kv/node/bounds"
	"kv/node/consensus"
	"kv/node/fsm"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
	"kv/proto/wire"
)

// KVConfig connects the service KV to its member. Fields are required unless they say otherwise.
type KVConfig struct {
	Machine *fsm.Machine
	// Propose proposes clients' writes. The errors that Batch.Done gets are of package kverr.
	Propose func(*consensus.Batch)
	// Allow returns an error if a command must not be proposed now. It may be nil.
	Allow func(*kvv1.Command) error
	// ArchiveBytes returns the size of the archive while this member leads. Only Erase needs it.
	ArchiveBytes func() uint64
	// AwaitReadIndex returns when the state has all that a linearizable read must see.
	AwaitReadIndex func(context.Context) error
	// Watch serves a watch from the history.
	Watch func(context.Context, *kvv1.WatchRequest, func(*kvv1.WatchResponse) error) error
	// Header returns the header of a response from the state at a revision.
	Header func(revision uint64) *kvv1.Header
	// Freshness says how old the state may be.
	Freshness func() *kvv1.Freshness
	// Renew renews leases, and returns a response or an error for each. If it is nil, streams refuse renewals.
	Renew func(ctx context.Context, leases []uint64) ([]*kvv1.KeepAliveLeaseResponse, []error)
}

// KV is the service KV of a member. Unary calls and those on a stream take the same path: writes.go has
// that of a write, reads.go that of a read.
type KV struct {
	kvv1.UnimplementedKVServer
	KVConfig
	gate             *Gate
	scans, pastScans *semaphore.Weighted // see beginScan
}

var _ kvv1.KVServer = (*KV)(nil)

// NewKV returns the service KV. The calls on its streams pass g one by one.
func NewKV(cfg KVConfig, g *Gate) *KV {
	return &KV{
		KVConfig: cfg, gate: g, scans: semaphore.NewWeighted(bounds.Scans), pastScans: semaphore.NewWeighted(pastScans),
	}
}

// Put implements kvv1.KVServer.
func (s *KV) Put(ctx context.Context, req *kvv1.PutRequest) (*kvv1.PutResponse, error) {
	return s.unary(ctx, req, new(kvv1.PutResponse))
}

// Get implements kvv1.KVServer.
func (s *KV) Get(ctx context.Context, req *kvv1.GetRequest) (*kvv1.GetResponse, error) {
	return s.unary(ctx, req, new(kvv1.GetResponse))
}

// Delete implements kvv1.KVServer.
func (s *KV) Delete(ctx context.Context, req *kvv1.DeleteRequest) (*kvv1.DeleteResponse, error) {
	return s.unary(ctx, req, new(kvv1.DeleteResponse))
}

// Txn implements kvv1.KVServer.
func (s *KV) Txn(ctx context.Context, req *kvv1.TxnRequest) (*kvv1.TxnResponse, error) {
	return s.unary(ctx, req, new(kvv1.TxnResponse))
}

// Revert implements kvv1.KVServer.
func (s *KV) Revert(ctx context.Context, req *kvv1.RevertRequest) (*kvv1.RevertResponse, error) {
	if s.Machine.Version() < kvv1.Version6 {
		if err := s.refuseLeased(ctx, req); err != nil {
			return nil, err
		}
	}
	resp, err := s.unary(ctx, req, new(kvv1.RevertResponse))
	if errors.Is(err, kverr.ErrCompacted) {
		err = s.readError(ctx, s.Machine.Compacted(auth.CallerOf(ctx).ID(), fsm.KeyRange(string(req.GetKey()))))
	}
	return resp, err
}

// refuseLeased refuses a revert to a version with a lease. Below cluster version 6, it would make the key permanent.
func (s *KV) refuseLeased(ctx context.Context, req *kvv1.RevertRequest) error {
	then, err := s.Get(ctx, &kvv1.GetRequest{Key: req.GetKey(), Revision: req.GetRevision()})
	switch {
	case errors.Is(err, kverr.ErrCompacted):
		// The state machine says so, too, unless it has executed this request before.
		return nil
	case err != nil:
		return kverr.From(err).WithOutcome(kverr.NotDone)
	case then.GetKv().GetLease() == 0 || s.Machine.Version() >= kvv1.Version6:
		return nil
	}
	const text = "that version of the key had a lease, which a revert keeps only from cluster version %d"
	return kverr.ErrUpgrading.Withf(text, kvv1.Version6).WithAdvice("Read the old version, and put it with its lease.")
}

// Compact implements kvv1.KVServer.
func (s *KV) Compact(ctx context.Context, req *kvv1.CompactRequest) (*kvv1.CompactResponse, error) {
	return s.unary(ctx, req, new(kvv1.CompactResponse))
}

// GrantLease implements a method of kvv1.LeasesServer.
func (s *KV) GrantLease(ctx context.Context, req *kvv1.GrantLeaseRequest) (*kvv1.GrantLeaseResponse, error) {
	return s.unary(ctx, req, new(kvv1.GrantLeaseResponse))
}

// RevokeLease implements a method of kvv1.LeasesServer.
func (s *KV) RevokeLease(ctx context.Context, req *kvv1.RevokeLeaseRequest) (*kvv1.RevokeLeaseResponse, error) {
	return s.unary(ctx, req, new(kvv1.RevokeLeaseResponse))
}

// Watch implements kvv1.KVServer.
func (s *KV) Watch(req *kvv1.WatchRequest, to grpc.ServerStreamingServer[kvv1.WatchResponse]) error {
	if req.GetStartRevision() == 0 {
		if _, err := s.awaitReadable(to.Context(), req.GetConsistency()); err != nil {
			return err
		}
	}
	return s.KVConfig.Watch(to.Context(), req, to.Send)
}

// Stream implements kvv1.KVServer.
func (s *KV) Stream(to grpc.BidiStreamingServer[kvv1.StreamRequest, kvv1.StreamResponse]) error {
	return newCallStream(s, to).run()
}

// unary executes a unary call, as a batch of one, and fills in resp.
func (s *KV) unary[Resp proto.Message](ctx context.Context, req wire.Message, resp Resp) (Resp, error) {
	c := &call{request: req, caller: auth.CallerOf(ctx), size: req.SizeVT()}
	if isRead(req) {
		s.read(ctx, []*call{c})
	} else if err := s.await(ctx, c); err != nil {
		return resp, err
	}
	if c.err != nil {
		return resp, c.err
	}
	header := s.Header(c.revision)
	header.AppliedIndex = c.applied
	respond(resp, c.response, header)
	return resp, nil
}

// await executes a write and waits for its end. An error is that of ctx, and says whether the write may
// still be done.
func (s *KV) await(ctx context.Context, c *call) error {
	done := make(chan struct{})
	s.writeAlone(ctx, c, func([]*call) { close(done) })
	select {
	case <-done:
		return nil
	case <-ctx.Done():
	}
	err := kverr.From(ctx.Err())
	if c.abandon() {
		return notStarted(err)
	}
	if wait.IsClosed(done) {
		return nil
	}
	return err
}

// respond makes resp a shallow copy of a response with a header. The state machine may keep the
// response itself.
func respond(resp, response proto.Message, header *kvv1.Header) {
	switch to := resp.(type) { // the most frequent ones without reflection
	case *kvv1.PutResponse:
		from := response.(*kvv1.PutResponse)
		to.Header, to.Prev, to.Lease = header, from.Prev, from.Lease
		return
	case *kvv1.GetResponse:
		from := response.(*kvv1.GetResponse)
		to.Header, to.Kv, to.Freshness = header, from.Kv, from.Freshness
		return
	}
	to := resp.ProtoReflect()
	response.ProtoReflect().Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		to.Set(f, v)
		return true
	})
	to.Set(to.Descriptor().Fields().ByName("header"), protoreflect.ValueOfMessage(header.ProtoReflect()))
}
