package backup

import (
	"bytes"
	"context"
	"time"

	"kv/client"
)

// restoreRules are the rules of a restore, a revert and an import: a key is written only if it is as compared.
type restoreRules struct {
	allOrNothing bool // a key that another client has changed fails the whole import
}

func (restoreRules) txnOf(batch []Difference) client.Txn {
	var t client.Txn
	for _, d := range batch {
		t.If = append(t.If, client.ModRevisionIs(d.Key, d.ModRevision))
		switch expired := hasExpired(d.Expires); { // since the comparison
		case expired && d.KeepsLease: // the key of the store is spared
		case expired, d.Kind == Delete:
			t.Then = append(t.Then, client.OpDelete(d.Key))
		case d.KeepsLease:
			t.Then = append(t.Then, client.OpPut(d.Key, d.Value, client.KeepLease()))
		case d.Expires.IsZero():
			t.Then = append(t.Then, client.OpPut(d.Key, d.Value, client.WithLease(d.origin.lease)))
		default:
			t.Then = append(t.Then, client.OpPut(d.Key, d.Value, client.WithTTL(timeLeft(d.Expires))))
		}
	}
	return t
}

func (r restoreRules) settle(ctx context.Context, store *patient, batch []Difference) (s settled, err error) {
	keys := make([]string, len(batch))
	for i, d := range batch {
		keys[i] = d.Key
	}
	s.header, err = store.lookUp(ctx, keys, func(now *client.KeyValue) {
		d := batch[0]
		batch = batch[1:]
		leased := d.KeepsLease || !d.Expires.IsZero() || d.origin.lease != 0
		switch {
		case now == nil && d.Kind == Delete,
			now != nil && d.Kind == Put && (now.Lease != 0) == leased && bytes.Equal(now.Value, d.Value):
			s.done = append(s.done, d)
		case revisionOf(now) == d.ModRevision:
			s.todo = append(s.todo, d)
		case now == nil && d.hasLease: // the end of its lease is not the write of another client
			if d.KeepsLease && d.Expires.IsZero() { // it was the lease of the backup
				d.Expires = time.Now()
			}
			d.ModRevision, d.hasLease, d.KeepsLease = 0, false, false
			s.todo = append(s.todo, d)
		default:
			s.changed = append(s.changed, d)
		}
	})
	if err == nil && r.allOrNothing && len(s.changed) > 0 {
		err = client.ErrConflict.Withf("another client changed %q during the import", s.changed[0].Key)
	}
	return s, err
}

// revisionOf returns the revision of the last change of a key, and 0 for nil.
func revisionOf(kv *client.KeyValue) uint64 {
	if kv == nil {
		return 0
	}
	return kv.ModRevision
}
