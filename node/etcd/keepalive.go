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
	// maxRenewals bounds the renewals of a stream that run together, and those that wait for them. Further requests
	// wait in gRPC.
	maxRenewals = 512
	// renewalBytes is about the memory of a renewal, with its goroutine.
	renewalBytes = 16 << 10
	// overloadPause is the time after which a renewal is repeated that an overloaded member has refused.
	overloadPause = 50 * time.Millisecond
)

// renewal is a request of a keep-alive stream, and its result.
type renewal struct {
	lease int64
	resp  *pb.LeaseKeepAliveResponse
	err   error
}

// LeaseKeepAlive implements pb.LeaseServer. The renewals that wait at one moment run concurrently, so that they share
// the leader's quorum rounds. They are answered in the order of the requests, as by etcd.
func (a *api) LeaseKeepAlive(to pb.Lease_LeaseKeepAliveServer) error {
	ctx, leases := to.Context(), make(chan int64, maxRenewals)
	end := receive(a, to, leases, (*pb.LeaseKeepAliveRequest).GetID)
	for end != nil || len(leases) > 0 {
		select {
		case first := <-leases:
			batch := []renewal{{lease: first}}
			for len(leases) > 0 && len(batch) < maxRenewals {
				batch = append(batch, renewal{lease: <-leases})
			}
			if err := a.renewAll(to, batch); err != nil {
				return err
			}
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

// renewAll makes renewals concurrently, and answers them. The first one needs no goroutine of its own, whose stack
// would have to grow each time.
func (a *api) renewAll(to pb.Lease_LeaseKeepAliveServer, batch []renewal) error {
	ctx := to.Context()
	defer connlimit.Hold(ctx, (len(batch)-1)*renewalBytes)()
	renew := func(r *renewal) {
		defer a.gate.Recover(&r.err)
		r.resp, r.err = a.keepAlive(ctx, r.lease)
	}
	var others sync.WaitGroup
	for i := range batch[1:] {
		others.Go(func() { renew(&batch[1+i]) })
	}
	renew(&batch[0])
	others.Wait()
	for _, r := range batch {
		if r.err != nil {
			return r.err
		}
		if err := to.Send(r.resp); err != nil {
			return err
		}
	}
	return nil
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
