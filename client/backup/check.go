package backup

import (
	"context"
	"errors"
	"math"
	"slices"

	"kv/client"
	"kv/proto/kverr"
)

// What a cluster allows in one transaction by default.
const (
	defaultTxnOps       = 10_000
	defaultTxnBytes     = 4 << 20
	defaultEtcdTxnBytes = 3 << 19
)

// never returns a condition that is false.
func never(key string) client.Compare { return client.ModRevisionIs(key, math.MaxInt64) }

// fitsTxn reports whether the cluster takes all changes of the plan in one transaction.
//
// The limit on operations depends on the cluster's version and on a flag of each member, and neither kv's API nor
// etcd's reports it. So fitsTxn sends a transaction with as many conditions as the plan has, which only reads. Trying
// the real transaction would be too late: a person is told whether the change is atomic before they agree to it.
func (p *Plan) fitsTxn(ctx context.Context, st Store) bool {
	c, isClient := st.(clientStore)
	switch {
	case p.Changes() <= 1:
		return true
	case p.txnBytes > defaultTxnBytes, p.txnBytes > defaultEtcdTxnBytes && isEtcd(ctx, st):
		return false
	case !isClient:
		return p.conditions <= defaultTxnOps
	}
	_, err := c.Txn(ctx, client.Txn{If: slices.Repeat([]client.Compare{never(p.shortestKey)}, p.conditions)})
	return !isOneOf(err, tooLarge) // Apply meets any other error again
}

// check returns an error if the cluster would refuse a part of the plan. A plan that failed later would leave neither
// the old keys nor the new ones. needsRoom reports whether the quota allows the puts only after the deletions.
func (p *Plan) check(ctx context.Context, st *patient) (needsRoom bool, _ error) {
	c, ok := st.store.(fullStore)
	if !ok || p.Put == 0 {
		return false, nil
	}
	if p.peak > 0 {
		s, err := c.Status(ctx, p.Present.Member) // without an answer, the cluster still enforces its quota
		hasQuota := err == nil && s.QuotaBytes > 0
		if needed := s.LiveBytes + uint64(p.growth); hasQuota && p.growth > 0 && needed > s.QuotaBytes {
			const text = "the keys do not fit: the store would have %d bytes, but its quota is %d"
			return false, client.ErrQuota.Withf(text, needed, s.QuotaBytes)
		}
		needsRoom = hasQuota && s.LiveBytes+uint64(p.peak) > s.QuotaBytes
	}
	if p.Changes() == 1 {
		return needsRoom, nil
	}
	for _, d := range []Difference{p.longestKey, p.longestValue} {
		// A member validates the put, and the false condition keeps it from happening.
		probe := client.Txn{If: []client.Compare{never(d.Key)}, Then: []client.Op{client.OpPut(d.Key, d.Value)}}
		_, _, err := st.txn(ctx, probe)
		if errors.Is(err, client.ErrKeyTooLarge) || errors.Is(err, client.ErrValueTooLarge) {
			e := kverr.From(err)
			return false, e.Withf("key %.100q: %s", d.Key, e.Text)
		}
		if err != nil {
			return false, notDone(err)
		}
	}
	return needsRoom, nil
}

// CheckUnchanged returns ErrConflict if a key of a range was written or deleted after a revision, such as the Present
// one of an earlier plan that somebody has reviewed. The keys that this plan spares do not matter: locks, keys with
// a lease that it does not write, and those of Record.Unread. Call it right before Apply, and set AllOrNothing.
//
// Errors: ErrConflict, and those of client.Differences, such as ErrCompacted if the history no longer tells.
func (p *Plan) CheckUnchanged(ctx context.Context, c *client.Client, keys client.Range, revision uint64) error {
	since, err := c.Differences(ctx, keys, revision)
	if err != nil {
		return err
	}
	leased := make(map[string]client.Change)
	for d, err := range since.All() {
		now := d.Now()
		switch {
		case err != nil:
			return err
		case d.WasPermanent && (now == nil || now.Lease == 0) && !p.isUnread(d.Last.KV.Key):
			return errChangedAfter(d.Last, revision)
		}
		d.Last.KV.Value = nil
		leased[d.Last.KV.Key] = d.Last
	}
	if len(leased) == 0 {
		return nil
	}
	for c, err := range p.spooled() {
		if err != nil {
			return err
		}
		for _, key := range c.keys() {
			last, isChanged := leased[key]
			if isChanged && c.needsWrite() {
				return errChangedAfter(last, revision)
			}
		}
	}
	return nil
}

func errChangedAfter(c client.Change, revision uint64) error {
	verb, by := "written", ""
	if c.Deleted {
		verb = "deleted"
	}
	if c.KV.ModifiedBy != "" {
		by = " by " + c.KV.ModifiedBy
	}
	return client.ErrConflict.Withf("%.100q was %s%s after revision %d", c.KV.Key, verb, by, revision)
}
