package etcd

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kv/internal/wait"
	"kv/node/connlimit"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

const (
	// maxRenewals bounds the renewals of a stream that wait for the answer to an earlier one. Further requests wait in
	// gRPC.
	maxRenewals = 512
	// renewalBytes is about the memory of a renewal, with its goroutine.
	renewalBytes = 16 << 10
	// overloadPause is the time after which a renewal is repeated that an overloaded member has refused.
	overloadPause = 50 * time.Millisecond
)

// renewal is a request of a keep-alive stream, and its result.
type renewal struct {
	lease   int64
	done    chan struct{} // closed when the result is set; nil if the renewal has no goroutine
	release func()        // of the goroutine's memory
	began   time.Time     // when the goroutine was started
	ended   time.Time     // when the goroutine had the result
	resp    *pb.LeaseKeepAliveResponse
	err     error
}

// LeaseKeepAlive implements pb.LeaseServer. Each renewal starts when it arrives: if it waited for an earlier one, its
// lease might expire. Renewals are answered in the order of the requests, as by etcd. One that overlaps with no earlier
// one needs no goroutine of its own, whose stack would have to grow each time.
func (a *api) LeaseKeepAlive(to pb.Lease_LeaseKeepAliveServer) error {
	ctx, queue := to.Context(), make(chan *renewal, maxRenewals)
	renew := func(r *renewal) {
		defer a.gate.Recover(&r.err)
		r.resp, r.err = a.keepAlive(ctx, r.lease)
	}
	var unanswered atomic.Int32
	end := a.receive(to, queue, func(req *pb.LeaseKeepAliveRequest) *renewal {
		r := &renewal{lease: req.GetID()}
		if unanswered.Add(1) > 1 {
			r.done, r.release, r.began = make(chan struct{}), connlimit.Hold(ctx, renewalBytes), time.Now()
			go func() { // ends with ctx
				defer close(r.done)
				renew(r)
				r.ended = time.Now()
			}()
		}
		return r
	})
	for end != nil || len(queue) > 0 {
		select {
		case r := <-queue:
			if r.done == nil {
				renew(r)
			} else {
				<-r.done
				r.release()
				if a.expiredSince(r) {
					renew(r)
				} else {
					r.deductWait()
				}
			}
			unanswered.Add(-1)
			if r.err != nil {
				return r.err
			}
			if err := to.Send(r.resp); err != nil {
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

// deductWait shortens the TTL by the whole seconds for which the answer has waited behind earlier ones. One second
// always remains, because a TTL of 0 says that the lease is gone, and a later request may have renewed it.
func (r *renewal) deductWait() {
	if ttl := r.resp.GetTTL(); ttl > 0 {
		r.resp.TTL = max(ttl-int64(time.Since(r.ended)/time.Second), 1)
	}
}

// expiredSince reports whether a lease seems to have expired while the answer to its renewal waited. etcd's client
// counts the TTL from the answer. This member may lag, so only another renewal can tell.
func (a *api) expiredSince(r *renewal) bool {
	if ttl := r.resp.GetTTL(); r.err != nil || ttl == 0 || time.Since(r.began).Seconds() < float64(ttl) {
		return false
	}
	m, err := a.Member()
	if err != nil {
		return true
	}
	_, exists := m.Machine.Lease(uint64(r.lease))
	return !exists
}

// keepAlive renews a lease. The TTL of an unknown one is 0. It waits for the end of an overload, since an error would
// end the stream with the renewals of all its leases.
func (a *api) keepAlive(ctx context.Context, id int64) (*pb.LeaseKeepAliveResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, a.timeout())
	defer cancel()
	req := &kvv1.KeepAliveLeaseRequest{Lease: uint64(id)}
	for {
		resp, err := a.call(ctx, kvv1.LeasesServer.KeepAliveLease, req)
		switch {
		case id == 0 || errors.Is(err, kverr.ErrLeaseNotFound):
			return &pb.LeaseKeepAliveResponse{Header: a.currentHeader(), ID: id}, nil
		case !errors.Is(err, kverr.ErrOverloaded) || !wait.Sleep(ctx, overloadPause):
			return &pb.LeaseKeepAliveResponse{Header: a.header(resp.GetHeader()), ID: id, TTL: seconds(resp.GetTtlMs())}, err
		}
	}
}
