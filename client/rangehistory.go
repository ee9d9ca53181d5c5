package client

import (
	"cmp"
	"context"
	"iter"
	"slices"

	"google.golang.org/protobuf/proto"

	kvv1 "kv/proto/kv/v1"
)

// RangeHistory is the result of Client.RangeHistory. It reads the changes page by page while they are iterated. It is
// for one goroutine, except for Close. Iterate it to the end, or close it.
type RangeHistory struct {
	Header
	// Compacted is the revision after which the changes begin, if earlier ones were asked for. Otherwise it is 0.
	Compacted uint64
	// BeginsAtGrant says that Compacted is the revision of the user's grant, and that an admin can read further back.
	BeginsAtGrant bool
	// Losses are the folders that lack changes which were asked for, the latest loss first. Only WithGaps has any.
	// No change is missing if there are none and Compacted is 0. If Limit has cut the list of changes short,
	// Losses and this promise reach back only to the oldest change in that list.
	Losses []Loss
	// Freshness is set for a stale read.
	Freshness *Freshness

	partial []uint64 // in ascending order
	scopes  map[uint64]Scope
	pages   *pages[kvv1.ChangesResponse]
	rest    *changesRest
}

// Scope says what an undo of a revision would meet, beyond the changes in a range.
type Scope struct {
	// KeysOutside is the number of keys outside the range that the revision has changed, and that the caller may read.
	KeysOutside uint64
	// Denied: the caller may not read and write all keys of the revision.
	Denied bool
	// Lost: some changes of the revision are no longer kept, or are older than the caller's grant for their keys.
	Lost bool
}

// Loss says that the oldest changes of a folder are no longer kept. A folder is a key up to its last slash.
type Loss struct {
	// Folder is "" for the keys without a slash.
	Folder string
	// IsPrefix says that Folder is only the beginning of the keys that may have lost changes. Either the losses of many
	// folders were merged, or the user may read only a part of the folder.
	IsPrefix bool
	// Revision is that of the last change that is lost.
	Revision uint64
	// IsErased says that the changes were erased. Folder is then a key, unless IsPrefix is set.
	IsErased bool
}

func lossesOf(first *kvv1.ChangesResponse) (losses []Loss) {
	for _, m := range first.GetLosses() {
		losses = append(losses, Loss{string(m.GetFolder()), m.GetPrefix(), m.GetRevision(), m.GetErased()})
	}
	return losses
}

// RangeHistory reads the changes of a range that are kept; the zero Range is all keys. Its time is bounded as that of
// List. The options are After, By, Limit, KeysOnly, WithGaps, WithScopes, Stale, At, and AtRevision for the last
// revision to read. A member before 0.13.0 answers as without WithGaps, WithScopes and Stale.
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
		Revision: o.revision, WithGaps: o.withGaps, WithScopes: o.scopes, Consistency: consistency(o.stale),
	}
	o.limit = 0 // it counts revisions, and pages would count changes
	p, err := c.openPages[kvv1.ChangesResponse](ctx, o, kvv1.KV_Changes_FullMethodName, req)
	if err != nil {
		return nil, err
	}
	first := p.stream.First
	rest := &changesRest{
		asked: req, revision: p.header.GetRevision(), compacted: first.GetCompacted(), losses: lossesOf(first),
	}
	return &RangeHistory{
		Header: headerOf(p.header), Compacted: rest.compacted, BeginsAtGrant: first.GetBeginsAtGrant(),
		Losses: lossesOf(first), partial: first.GetPartialRevisions(), pages: p, rest: rest,
		Freshness: freshnessOf(first.GetFreshness()), scopes: make(map[uint64]Scope),
	}, nil
}

// IsPartial reports whether a revision that All yields may have changed more keys of the range than are kept.
func (h *RangeHistory) IsPartial(revision uint64) bool {
	_, isPartial := slices.BinarySearch(h.partial, revision)
	return isPartial
}

// Scope returns that of a revision which All has yielded. It needs the option WithScopes.
func (h *RangeHistory) Scope(revision uint64) Scope { return h.scopes[revision] }

// All yields the changes: the newest revision first, and those of one revision in the order of their keys. It can be
// used once. After an error, which comes last and with a zero Change, changes are missing.
func (h *RangeHistory) All() iter.Seq2[Change, error] {
	return func(yield func(Change, error) bool) {
		for page, err := range h.pages.all(h.rest) {
			if err != nil {
				yield(Change{}, err)
				return
			}
			for _, m := range page.GetScopes() {
				h.scopes[m.GetRevision()] = Scope{m.GetKeysOutside(), m.GetDenied(), m.GetLost()}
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
	losses              []Loss   // of the first answer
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

func (r *changesRest) request(level kvv1.Consistency) proto.Message {
	req := proto.CloneOf(r.asked)
	req.Consistency = level
	req.After = max(req.After, r.compacted) // a newer member may have older changes than the first answer has announced
	req.Revision = cmp.Or(r.last.ModRevision, req.Revision, r.revision)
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
	if !slices.Equal(lossesOf(first), r.losses) {
		return ErrCompacted.Withf("the history was interrupted, and has lost more changes since it began")
	}
	return nil
}
