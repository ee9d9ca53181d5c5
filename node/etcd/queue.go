package etcd

import (
	"context"
	"errors"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"kv/internal/wait"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// A lock or an election is a queue of keys NAME/LEASE, in the order of their creation. The first key holds it. etcd's Go
// client makes the same keys by itself, so its locks and these exclude each other.

// defaultTTL is that of the lease which a call without one gets, in seconds.
const defaultTTL = 60

var (
	errKeyLost    = errors.New("the key has left the queue")
	errSeenEnough = errors.New("the watch has seen enough")
)

// queue is the prefix of the keys.
type queue []byte

func queueOf(name []byte) queue { return fmt.Appendf(nil, "%s/", name) }

// end returns the first key after the queue: '0' follows '/'.
func (q queue) end() []byte { return fmt.Appendf(nil, "%s0", q[:len(q)-1]) }

// first reads the key that holds the lock.
func (q queue) first() *pb.RangeRequest {
	return &pb.RangeRequest{Key: q, RangeEnd: q.end(), Limit: 1, SortTarget: pb.RangeRequest_CREATE, SortOrder: pb.RangeRequest_ASCEND}
}

// before reads the last key that was created before a revision.
func (q queue) before(revision int64) *pb.RangeRequest {
	r := q.first()
	r.SortOrder, r.MaxCreateRevision = pb.RangeRequest_DESCEND, revision-1
	return r
}

// place is a key in a queue.
type place struct {
	queue
	key   []byte
	lease int64
	// created is the revision of the key's creation, and written that of this call's write to it; 0 for none.
	created, written int64
	// joined is the header of the call's first step, and held that of a read which found the key first.
	joined, held *pb.ResponseHeader
}

// acquire puts the key of a lease into a queue, and waits until it is the first. A key that is there already keeps its
// place; if value is not nil, it gets that value.
func (a *api) acquire(ctx context.Context, name []byte, lease int64, value []byte) (*place, error) {
	lease, err := a.leaseOrNew(ctx, lease)
	if err != nil {
		return nil, err
	}
	p := &place{queue: queueOf(name), lease: lease}
	p.key = fmt.Appendf(nil, "%s%x", p.queue, lease)
	if err := a.join(ctx, p, value); err != nil {
		return nil, err
	}
	if err := a.awaitTurn(ctx, p); err != nil {
		a.leave(ctx, p)
		return nil, err
	}
	return p, nil
}

func (a *api) leaseOrNew(ctx context.Context, lease int64) (int64, error) {
	if lease != 0 {
		return lease, nil
	}
	granted, err := a.step(ctx, a.LeaseGrant, &pb.LeaseGrantRequest{TTL: defaultTTL})
	return granted.GetID(), err
}

// join creates the key, or takes it over from an earlier call with the same lease.
//
// It waits for the result of a write even if the call is canceled, because leave needs that result. A canceled call
// whose key is the first keeps the lock, as if its response were lost: a repetition may have got the lock already.
func (a *api) join(ctx context.Context, p *place, value []byte) error {
	ctx = context.WithValue(ctx, lastingKey{}, true)
	resp, err := a.step(ctx, a.Txn, &pb.TxnRequest{
		Compare: createdAt(p.key, 0),
		Success: []*pb.RequestOp{putOp(p.key, value, p.lease), rangeOp(p.first())},
		Failure: []*pb.RequestOp{rangeOp(&pb.RangeRequest{Key: p.key})},
	})
	if err != nil {
		return err
	}
	p.joined = resp.GetHeader()
	if resp.GetSucceeded() {
		p.created, p.written = p.joined.GetRevision(), p.joined.GetRevision()
		if keyOf(resp, 1).GetCreateRevision() == p.created {
			p.held = p.joined
		}
		return nil
	}
	old := keyOf(resp, 0)
	p.created = old.GetCreateRevision()
	if value == nil {
		value = old.GetValue()
	}
	if string(value) == string(old.GetValue()) && !a.mayBeLeft(ctx, p, old) {
		return nil
	}
	resp, err = a.step(ctx, a.Txn, &pb.TxnRequest{
		Compare: createdAt(p.key, p.created),
		Success: []*pb.RequestOp{putOp(p.key, value, p.lease)},
	})
	if resp.GetSucceeded() { // otherwise awaitTurn finds that the key is lost
		p.written = resp.GetHeader().GetRevision()
	}
	return err
}

// mayBeLeft reports whether the call that created a key may still delete it; see leave.
func (a *api) mayBeLeft(ctx context.Context, p *place, key *mvccpb.KeyValue) bool {
	if key.GetVersion() > 1 {
		return false
	}
	then := p.before(p.created)
	then.Revision = p.created
	resp, err := a.step(ctx, a.Range, then)
	return err != nil || len(resp.GetKvs()) > 0 // a call that did not wait does not leave
}

// leave removes the key of a call that has failed, so that it does not block the queue until its lease ends.
//
// The deletion may come late, after the client has repeated its call at another member and holds the lock. So the call that
// created the key deletes it only if it is unchanged, and a call that takes it over changes it. Such a call itself deletes the
// key only while another one is before it. No deletion here releases a lock that a client was given.
func (a *api) leave(ctx context.Context, p *place) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(a.Server.Stopping(), cancel)() // the server waits for its calls
	remove := []*pb.RequestOp{deleteOp(p.key)}
	req := &pb.TxnRequest{Compare: modifiedAt(p.key, p.created), Success: remove}
	if p.written != p.created {
		noneBefore := createdAt(p.queue, p.created-1)
		noneBefore[0].RangeEnd, noneBefore[0].Result = p.end(), pb.Compare_GREATER
		req = &pb.TxnRequest{Compare: noneBefore, Failure: []*pb.RequestOp{txnOp(&pb.TxnRequest{Compare: createdAt(p.key, p.created), Success: remove})}}
	}
	_, _ = a.step(ctx, a.Txn, req) // the key ends with its lease at the latest
}

// awaitTurn waits until a key is the first. Each waiter watches only the key before its own.
func (a *api) awaitTurn(ctx context.Context, p *place) error {
	for p.held == nil {
		resp, err := a.step(ctx, a.Txn, &pb.TxnRequest{
			Compare: createdAt(p.key, p.created),
			Success: []*pb.RequestOp{rangeOp(p.before(p.created))},
		})
		switch {
		case err != nil:
			return err
		case !resp.GetSucceeded():
			return errKeyLost
		case keyOf(resp, 0) == nil:
			p.held = resp.GetHeader()
			return nil
		}
		deletion := &kvv1.WatchRequest{Key: keyOf(resp, 0).GetKey(), StartRevision: uint64(resp.GetHeader().GetRevision()) + 1, NoPuts: true}
		if err := a.follow(ctx, deletion, func(*kvv1.Header, *kvv1.Change) error { return errSeenEnough }); err != nil {
			return err
		}
	}
	return nil
}

// follow passes the changes of a watch to see. It returns nil if the caller has to read the keys again: after see has returned
// errSeenEnough, or if the watch broke off.
func (a *api) follow(ctx context.Context, req *kvv1.WatchRequest, see func(*kvv1.Header, *kvv1.Change) error) error {
	err := a.Server.DoStream(ctx, kvv1.KVServer.Watch, req, func(resp *kvv1.WatchResponse) error {
		for _, change := range resp.GetChanges() {
			if err := see(resp.GetHeader(), change); err != nil {
				return err
			}
		}
		return nil
	})
	switch {
	case errors.Is(err, errSeenEnough), errors.Is(err, kverr.ErrCompacted):
		return nil
	case err != nil && !temporary(err):
		return err
	case !wait.Sleep(ctx, 50*time.Millisecond):
		return context.Cause(ctx)
	}
	return nil
}

// step makes one request of a call that has no timeout as a whole.
func (a *api) step[Req, Resp any](
	ctx context.Context, method func(context.Context, Req) (Resp, error), req Req,
) (Resp, error) {
	ctx, cancel := context.WithTimeout(ctx, a.timeout())
	defer cancel()
	return method(context.WithValue(ctx, callKey{}, ctx), req)
}

// keyOf returns the first key that the nth operation of a transaction has read, nil for none.
func keyOf(resp *pb.TxnResponse, n int) *mvccpb.KeyValue {
	if kvs := resp.GetResponses()[n].GetResponseRange().GetKvs(); len(kvs) > 0 {
		return kvs[0]
	}
	return nil
}

func createdAt(key []byte, revision int64) []*pb.Compare {
	return []*pb.Compare{{Key: key, Target: pb.Compare_CREATE, TargetUnion: &pb.Compare_CreateRevision{CreateRevision: revision}}}
}

func modifiedAt(key []byte, revision int64) []*pb.Compare {
	return []*pb.Compare{{Key: key, Target: pb.Compare_MOD, TargetUnion: &pb.Compare_ModRevision{ModRevision: revision}}}
}

func putOp(key, value []byte, lease int64) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key, Value: value, Lease: lease}}}
}

func deleteOp(key []byte) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: key}}}
}

func rangeOp(r *pb.RangeRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: r}}
}

func txnOp(r *pb.TxnRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: r}}
}
