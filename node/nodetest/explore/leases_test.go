package explore

import (
	"errors"
	"fmt"
	"time"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// A holder renews its lease a few times at random nodes, and then lets it expire. It counts the time to live from when
// it sent the last request that was answered. Before that time is over, no watcher may see the deletion of the lease's
// key, and no node may say that the lease does not exist.

const (
	// leaseTTL is longer than the 3 s for which a new leader extends any lease, which would hide an early end.
	leaseTTL = 5 * time.Second
	// mostRenewals is how often a holder tries to renew its lease at most, and renewEvery is its longest pause.
	mostRenewals, renewEvery = 6, 1500 * time.Millisecond
)

// lease is what the clients know about a lease with one key. run.mu guards the times.
type lease struct {
	id        uint64
	key       string
	validTill time.Time
	ended     time.Time // when a client first learned of its end; zero before
}

func (l *lease) noteEnd() {
	if l.ended.IsZero() {
		l.ended = time.Now()
	}
}

// holdLease puts a key with a new lease through a node. If that succeeds, it starts the holder of the lease.
func (r *run) holdLease(name string) {
	r.mu.Lock()
	r.grants++
	key := fmt.Sprint(changingPrefix, "lease/", r.grants)
	r.mu.Unlock()
	sent, resp := time.Now(), new(kvv1.PutResponse)
	req := &kvv1.PutRequest{Key: []byte(key), TtlMs: uint64(leaseTTL.Milliseconds())}
	if !r.write(name, key, kvv1.KV_Put_FullMethodName, req, resp) {
		return
	}
	r.recordWrite(resp.GetHeader(), change{key: key})
	cluster := resp.GetHeader().GetClusterId()
	held := &lease{id: resp.GetLease(), key: key, validTill: sent.Add(leaseTTL)}
	r.record(cluster, func(l *ledger) { l.leases[key] = held })
	r.tasks.Go(func() {
		for range r.intN(mostRenewals + 1) {
			r.sleepUpTo(renewEvery)
			r.tasks.Go(func() { r.renew(r.anyNode(), cluster, held) })
		}
	})
}

// renew keeps a lease alive through a node, if that belongs to the cluster of the lease.
func (r *run) renew(name, cluster string, held *lease) {
	if r.clusterOf(name) != cluster {
		return
	}
	sent, req := time.Now(), &kvv1.KeepAliveLeaseRequest{Lease: held.id}
	err := r.invoke(name, requestTime, kvv1.Leases_KeepAliveLease_FullMethodName, req, new(kvv1.KeepAliveLeaseResponse))
	r.story.tell("client: renew the lease of %s at %s: %v", held.key, name, outcome(err))
	r.record(cluster, func(*ledger) {
		if errors.Is(err, kverr.ErrLeaseNotFound) {
			held.noteEnd()
		} else if till := sent.Add(leaseTTL); err == nil && till.After(held.validTill) {
			held.validTill = till
		}
	})
}

// clusterOf returns the ID of a node's cluster, "" if the node does not run or has no cluster.
func (r *run) clusterOf(name string) (id string) {
	if n := r.node(name); n != nil {
		id, _ = n.Cluster()
	}
	return id
}

// checkLease checks that a lease has not ended while its holder relied on it. r.mu is held.
func (r *run) checkLease(held *lease) {
	if !held.ended.IsZero() && held.ended.Before(held.validTill) {
		r.violated(earlyExpiry, "the lease of %s has ended %s early", held.key, held.validTill.Sub(held.ended))
	}
}

// checkDeadlines asks the leader of a cluster when the leases will end, because most runs are over before they do.
func (r *run) checkDeadlines(cluster string) {
	var leases []lease
	r.record(cluster, func(l *ledger) {
		for _, held := range l.leases {
			leases = append(leases, *held)
		}
	})
	req, resp := new(kvv1.ListLeasesRequest), new(kvv1.ListLeasesResponse)
	if r.invoke(r.leader(), requestTime, kvv1.Leases_ListLeases_FullMethodName, req, resp) != nil {
		return
	}
	remaining := make(map[uint64]time.Duration)
	for _, status := range resp.GetLeases() {
		remaining[status.GetLease()] = time.Duration(status.GetRemainingMs()+1) * time.Millisecond // rounded up
	}
	for _, held := range leases {
		early := time.Until(held.validTill) - remaining[held.id]
		r.expect(early <= 0, earlyExpiry, "the leader would end the lease of %s %s early", held.key, early)
	}
}
