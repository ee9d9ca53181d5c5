package backup

import (
	"context"
	"errors"
	"iter"

	"kv/client"
)

// scan reads the keys of a range. The header has the revision at which it begins. If the answer breaks off, it reads
// the rest: at the same revision if consistent is set, and else at the newest, which cannot have been compacted. It
// fails when an attempt returns no more keys. End ctx if the keys are not iterated.
func (p *patient) scan(ctx context.Context, keys client.Range, r Read, consistent bool) (client.Header, iter.Seq2[client.KeyValue, error], error) {
	h, part, err := p.open(ctx, keys, r)
	if err != nil {
		return h, nil, err
	}
	if r.Revision != 0 {
		h.Revision = r.Revision
	}
	if consistent {
		r.Revision = h.Revision
	}
	return h, func(yield func(client.KeyValue, error) bool) {
		for rest := keys; ; {
			asked, broken := rest, error(nil)
			for kv, err := range part {
				if err != nil {
					broken = err
					break
				}
				if !yield(kv, nil) {
					return
				}
				rest.From = kv.Key + "\x00"
			}
			if broken == nil || rest.To != "" && rest.From >= rest.To {
				return
			}
			if rest != asked && ctx.Err() == nil {
				_, part, broken = p.open(ctx, rest, r)
			}
			if broken != nil {
				yield(client.KeyValue{}, brokenOff(broken, h.Revision))
				return
			}
		}
	}, nil
}

// open begins one answer of a scan.
func (p *patient) open(ctx context.Context, keys client.Range, r Read) (h client.Header, _ iter.Seq2[client.KeyValue, error], _ error) {
	var part iter.Seq2[client.KeyValue, error]
	done, err := p.repeat(ctx, slow, func(ctx context.Context) (err error) {
		h, part, err = p.store.Scan(ctx, keys, r)
		return err
	})
	if err != nil {
		done()
		return h, nil, err
	}
	return h, func(yield func(client.KeyValue, error) bool) {
		defer done()
		part(yield)
	}, nil
}

// brokenOff explains why the rest of a revision cannot be read.
func brokenOff(err error, revision uint64) error {
	if errors.Is(err, client.ErrCompacted) {
		return client.ErrCompacted.Withf("the scan was interrupted, and revision %d was compacted before it could continue", revision)
	}
	return err
}

// tooLarge are the errors of a transaction whose halves may succeed.
var tooLarge = []error{client.ErrTooManyOps, client.ErrTxnTooLarge, client.ErrResultTooLarge, client.ErrMessageTooLarge}

// lookUp reads single keys, and calls found for each in turn; kv is nil if the key does not exist. It returns the
// header of the first answer, so no key is older than that.
func (p *patient) lookUp(ctx context.Context, keys []string, found func(kv *client.KeyValue)) (client.Header, error) {
	if len(keys) == 1 { // its value may be larger than the result of a transaction
		return p.get(ctx, keys[0], found)
	}
	if len(keys) <= fewKeys {
		var t client.Txn
		for _, key := range keys {
			t.Then = append(t.Then, client.OpGet(key))
		}
		r, _, err := p.txn(ctx, t)
		for _, one := range r.Results {
			found(one.KV)
		}
		if !isOneOf(err, tooLarge) {
			return r.Header, err
		}
	}
	h, err := p.lookUp(ctx, keys[:len(keys)/2], found)
	if err == nil {
		_, err = p.lookUp(ctx, keys[len(keys)/2:], found)
	}
	return h, err
}

func (p *patient) get(ctx context.Context, key string, found func(kv *client.KeyValue)) (client.Header, error) {
	h, all, err := p.open(ctx, client.Range{From: key, To: key + "\x00"}, Read{})
	if err != nil {
		return h, err
	}
	for kv, err := range all {
		if err == nil {
			found(&kv)
		}
		return h, err
	}
	found(nil)
	return h, nil
}
