package backup

import (
	"context"
	"errors"
	"math"

	"kv/client"
	"kv/proto/kverr"
)

// check returns an error if the cluster would refuse a part of the plan. The deletions come first, so a plan that
// failed later would leave neither the old keys nor the new ones.
func (p *Plan) check(ctx context.Context, st *patient) error {
	c, ok := st.store.(fullStore)
	if !ok || p.Put == 0 {
		return nil
	}
	if p.growth > 0 {
		s, err := c.Status(ctx, p.Present.Member) // without an answer, the cluster still enforces its quota
		if needed := s.LiveBytes + uint64(p.growth); err == nil && s.QuotaBytes > 0 && needed > s.QuotaBytes {
			return client.ErrQuota.Withf("the keys do not fit: the store would have %d bytes, but its quota is %d", needed, s.QuotaBytes)
		}
	}
	if p.Changes() == 1 {
		return nil
	}
	for _, d := range []Difference{*p.longestKey, *p.longestValue} {
		d.ModRevision = math.MaxInt64 // a member validates the put, and the false condition keeps it from happening
		_, _, err := st.txn(ctx, restoreRules{}.txnOf([]Difference{d}))
		if errors.Is(err, client.ErrKeyTooLarge) || errors.Is(err, client.ErrValueTooLarge) {
			e := kverr.From(err)
			return e.Withf("key %.100q: %s", d.Key, e.Text)
		}
		if err != nil {
			return notDone(err)
		}
	}
	return nil
}
