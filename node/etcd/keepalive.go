package etcd

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kv/node/connlimit"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

const (
	// maxRenewals bounds the renewals of a stream that are not answered yet. Further requests wait in gRPC.
	maxRenewals = 512
	// renewalBytes is about the memory of a renewal, with its goroutine.
	renewalBytes = 16 << 10
	// overloadPause is the time after which a renewal is repeated that an overloaded member has refused.
	overloadPause = 50 * time.Millisecond
)

// renewal is a request of a keep-alive stream.
type renewal struct {
	release func()        // of its memory
	done    chan struct{} // closed when what follows is set
	resp    *pb.LeaseKeepAliveResponse
	err     error
}

// LeaseKeepAlive implements pb.LeaseServer. Renewals run concurrently, so that they share the leader's quorum rounds.
// They are answered in the order of the requests, as by etcd.
func (a *api) LeaseKeepAlive(to pb.Lease_LeaseKeepAliveServer) error {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(to.Context())
	defer cancel()
	var queue []*renewal
	for requests, end := receive(a, to); end != nil || len(queue) > 0; {
		next := requests
		if len(queue) == maxRenewals {
			next = nil
		}
		var oldest <-chan struct{}
		if len(queue) > 0 {
			oldest = queue[0].done
		}
		select {
		case req := <-next:
			r := &renewal{release: connlimit.Hold(ctx, renewalBytes), done: make(chan struct{})}
			queue = append(queue, r)
			running.Go(func() {
				defer close(r.done)
				defer a.gate.Recover(&r.err)
				r.resp, r.err = a.keepAlive(ctx, req.GetID())
			})
		case <-oldest:
			if err := queue[0].answer(to); err != nil {
				return err
			}
			queue = queue[1:]
		case err := <-end:
			if !errors.Is(err, io.EOF) {
				return err
			}
			end = nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

func (r *renewal) answer(to pb.Lease_LeaseKeepAliveServer) error {
	defer r.release()
	if r.err != nil {
		return r.err
	}
	return to.Send(r.resp)
}

// keepAlive renews a lease. The TTL of an unknown one is 0. It waits for the end of an overload, since an error would
// end the stream with the renewals of all its leases.
func (a *api) keepAlive(ctx context.Context, id int64) (*pb.LeaseKeepAliveResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, a.timeout())
	defer cancel()
	req := &kvv1.KeepAliveLeaseRequest{Lease: uint64(id)}
	for {
		resp, err := call(ctx, a, kvv1.LeasesServer.KeepAliveLease, req)
		switch {
		case id == 0 || errors.Is(err, kverr.ErrLeaseNotFound):
			return &pb.LeaseKeepAliveResponse{Header: a.currentHeader(), ID: id}, nil
		case !errors.Is(err, kverr.ErrOverloaded) || !sleep(ctx, overloadPause):
			return &pb.LeaseKeepAliveResponse{Header: a.header(resp.GetHeader()), ID: id, TTL: seconds(resp.GetTtlMs())}, err
		}
	}
}
