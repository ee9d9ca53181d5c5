package route

import (
	"context"
	"time"

	"kv/internal/mux"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// answer is a Response or a Stream.
type answer interface{ GetHeader() *kvv1.Header }

// sender makes an attempt. A hedged request has several at a time, so each one returns an answer of its own.
type sender func(ctx context.Context, c *conn) (answer, error)

// attempt sends a request to q.chosen once. With a hedge delay of 0 it waits for the reply; otherwise see sendHedged.
func (r *Router) attempt(ctx context.Context, q *request, delay time.Duration) (reply, bool) {
	c, e := r.pool.get(q.chosen)
	if e != nil {
		return reply{address: q.chosen, err: e}, true
	}
	if q.At != "" {
		c.redial(ctx)
	}
	if q.Kind == Write && q.open.count() == 0 { // an open attempt has the ID already, and may be reading it
		q.id.Fill(q.ID)
	}
	q.report(q.chosen, false)
	if q.Lasting != nil {
		return r.sendLasting(ctx, c, q), true
	}
	if delay > 0 {
		return r.sendHedged(ctx, c, q, delay)
	}
	return r.send(ctx, c, q, q.timeout()), true
}

// send makes an attempt, and waits until it has ended.
func (r *Router) send(ctx context.Context, c *conn, q *request, timeout time.Duration) reply {
	if !r.isChecked(c) && !q.checksRelease {
		began := time.Now()
		if err := c.check(ctx, timeout); err != nil {
			return c.reply(nil, false, err)
		}
		timeout = max(timeout-time.Since(began), 1)
	}
	cluster, obsolete, e := r.bounds(q)
	if e != nil {
		return c.reply(nil, false, e)
	}
	if q.call != nil {
		q.call.Cluster, q.call.Obsolete = cluster, obsolete
		sent, err := r.calls(c, q.call).Do(ctx, timeout, q.call)
		return c.callReply(q.call, sent, err)
	}
	var got answer
	sent, err := mux.Unary(mux.ForCluster(ctx, cluster), timeout, obsolete, func(ctx context.Context) (err error) {
		got, err = q.send(ctx, c)
		return err
	})
	return c.reply(got, sent, err)
}

// bounds returns the cluster that an attempt is for, and what ends the attempt when its member has been deposed. It
// returns an error if the Router has forgotten the cluster of the request.
func (r *Router) bounds(q *request) (cluster string, obsolete func(time.Time) bool, _ *kverr.Error) {
	cluster = r.members.clusterID()
	if q.sessions != nil { // after the line above, so that cluster is not the successor of that of q
		if e := r.outdated(q); e != nil {
			return "", nil, e
		}
	}
	if r.followsLeader(q) {
		obsolete = r.obsoleteAt(q, q.chosen)
	}
	return cluster, obsolete, nil
}
