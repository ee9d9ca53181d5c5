package client

import (
	"cmp"
	"context"
	"iter"

	"google.golang.org/protobuf/proto"

	kvv1 "kv/proto/kv/v1"
)

// RangeHistory is the result of Client.RangeHistory. It reads the changes page by page while they are iterated. It is
// for one goroutine, except for Close. Iterate it to the end, or close it.
type RangeHistory struct {
	Header
	// Compacted is 0 if no change that was asked for is missing. Otherwise the changes begin after this revision.
	Compacted uint64

	pages *pages[kvv1.ChangesResponse]
	rest  *changesRest
}

// RangeHistory reads the changes of a range that are kept; the zero Range is all keys. Its time is bounded as that of
// List. The options are After, By, Limit and KeysOnly.
//
// Errors: ErrUpgrading below cluster version 6, ErrUnsupported on etcd, and those of List.
func (c *Client) RangeHistory(ctx context.Context, keys Range, opts ...ReadOption) (*RangeHistory, error) {
	o, err := apply("RangeHistory", opts)
	if err == nil {
		err = c.needVersion(ctx, kvv1.Version6)
	}
	if err != nil {
		return nil, err
	}
	req := &kvv1.ChangesRequest{
		Range: keys.proto(), After: o.after, Author: o.author, Limit: uint64(o.limit), KeysOnly: o.keysOnly,
	}
	p, err := c.openPages[kvv1.ChangesResponse](ctx, readConfig{}, kvv1.KV_Changes_FullMethodName, req)
	if err != nil {
		return nil, err
	}
	rest := &changesRest{asked: req, revision: p.header.GetRevision(), compacted: p.stream.First.GetCompacted()}
	return &RangeHistory{Header: headerOf(p.header), Compacted: rest.compacted, pages: p, rest: rest}, nil
}

// All yields the changes: the newest revision first, and those of one revision in the order of their keys. It can be
// used once. After an error, which comes last and with a zero Change, changes are missing.
func (h *RangeHistory) All() iter.Seq2[Change, error] {
	return func(yield func(Change, error) bool) {
		for page, err := range h.pages.all(h.rest) {
			if err != nil {
				yield(Change{}, err)
				return
			}
			for _, m := range page.GetChanges() {
				c := changeOf(m)
				if h.rest.isNew(c.KV) && (!h.pages.admit() || !yield(c, nil)) {
					return
				}
			}
			h.pages.more = page.GetMore()
		}
	}
}

// More reports, after All has ended, whether there are more revisions than the limit.
func (h *RangeHistory) More() bool { return h.pages.more }

// Close ends the history. It may be called at any time, from any goroutine and repeatedly.
func (h *RangeHistory) Close() { h.pages.close() }

// changesRest is the rest of a RangeHistory. It begins with the revision of the last change that was yielded.
type changesRest struct {
	asked               *kvv1.ChangesRequest
	revision, compacted uint64   // of the first answer
	last                KeyValue // the last change that was yielded
	finished            uint64   // the number of revisions before that of last
}

// isNew reports whether a change has not been yielded yet, and makes it the last one.
func (r *changesRest) isNew(kv KeyValue) bool {
	if kv.ModRevision == r.last.ModRevision && kv.Key <= r.last.Key {
		return false
	}
	if r.last.ModRevision != 0 && kv.ModRevision != r.last.ModRevision {
		r.finished++
	}
	r.last = KeyValue{Key: kv.Key, ModRevision: kv.ModRevision}
	return true
}

func (r *changesRest) request(kvv1.Consistency) proto.Message {
	req := proto.CloneOf(r.asked)
	req.Revision = cmp.Or(r.last.ModRevision, r.revision)
	if req.Limit > 0 {
		req.Limit -= r.finished
	}
	return req
}

func (r *changesRest) check(first *kvv1.ChangesResponse) error {
	if compacted := first.GetCompacted(); compacted > r.compacted {
		return ErrCompacted.Withf("the history was interrupted, and now begins after revision %d", compacted).
			WithRevision(compacted + 1)
	}
	return nil
}
