package client

import (
	"cmp"
	"context"
	"iter"

	"google.golang.org/protobuf/proto"

	kvv1 "kv/proto/kv/v1"
)

// Listing is the result of List. It reads the keys page by page while they are iterated; all of
// them are of the revision in the Header. It is for one goroutine, except for Close. Iterate it to
// the end, or close it.
type Listing struct {
	Header
	// Freshness is set for stale reads only.
	Freshness *Freshness
	// Count is the number of keys, if the option WithCount or CountOnly was given.
	Count uint64

	pages *pages[kvv1.ListResponse]
	rest  *listRest
}

// List reads the keys that begin with a prefix; "" is all keys. It returns when the first page is
// there.
//
// A deadline of ctx bounds the whole listing. Without one, each page has the client's timeout.
//
// A member interrupts a listing when it stops, or when no page is read for 30 s. A listing in the order of the keys,
// also reversed, then goes on after the last key at the same revision. It ends with ErrCompacted if that revision is
// no longer kept. A listing in another order ends with an error when it is interrupted.
//
// Errors: those of Get, and ErrInvalid for Within together with a prefix.
func (c *Client) List(ctx context.Context, prefix string, opts ...ReadOption) (*Listing, error) {
	o, err := apply("List", opts)
	if err != nil {
		return nil, err
	}
	if o.within.isSet && prefix != "" {
		return nil, ErrInvalid.Withf("the prefix %q and a range exclude each other", prefix)
	}
	req := o.listRequest(cmp.Or(o.within.pointer(), new(Prefix(prefix))))
	req.Consistency = consistency(o.stale)
	p, err := c.openPages[kvv1.ListResponse](ctx, o, kvv1.KV_List_FullMethodName, req)
	if err != nil {
		return nil, err
	}
	first := p.stream.First
	return &Listing{
		Header: headerOf(first.GetHeader()), Freshness: freshnessOf(first.GetFreshness()), Count: first.GetCount(),
		pages: p, rest: &listRest{asked: req, pages: p},
	}, nil
}

// listRequest relies on SortBy counting from one below the enum of the message; a test checks it.
func (r readConfig) listRequest(within *Range) *kvv1.ListRequest {
	return &kvv1.ListRequest{
		Range:     within.proto(),
		Limit:     uint64(r.limit),
		KeysOnly:  r.keysOnly,
		Reverse:   r.reverse,
		CountOnly: r.countOnly,
		Revision:  r.revision,
		SortBy:    kvv1.SortBy(r.sortBy + 1),
		Count:     r.count,

		MinModRevision: r.modified[0], MaxModRevision: r.modified[1],
		MinCreateRevision: r.created[0], MaxCreateRevision: r.created[1],
	}
}

// All yields the keys in order. It can be used once. After an error, which comes last and with a
// zero KeyValue, keys are missing. The caller owns the values.
func (l *Listing) All() iter.Seq2[KeyValue, error] {
	return func(yield func(KeyValue, error) bool) {
		for page, err := range l.pages.all(l.rest) {
			if err != nil {
				yield(KeyValue{}, err)
				return
			}
			for _, kv := range page.GetKvs() {
				l.rest.last = string(kv.GetKey())
				if !l.pages.admit() || !yield(keyValueOf(l.rest.last, kv), nil) {
					return
				}
			}
			l.pages.more = l.pages.more || page.GetMore()
		}
	}
}

// More reports, after All has ended, whether there are more keys than the limit.
func (l *Listing) More() bool { return l.pages.more }

// Close ends the listing. It may be called at any time, from any goroutine and repeatedly.
func (l *Listing) Close() { l.pages.close() }

// listRest is the rest of a listing: the keys after the last one, at the revision of the first page.
type listRest struct {
	asked *kvv1.ListRequest
	pages *pages[kvv1.ListResponse]
	last  string // the last key that was yielded; "" before the first
}

func (r *listRest) request(c kvv1.Consistency) proto.Message {
	revision := r.pages.header.GetRevision()
	if r.asked.GetSortBy() != kvv1.SortBy_SORT_BY_KEY || revision == 0 { // a request for 0 would get the newest
		return nil
	}
	req := proto.CloneOf(r.asked)
	req.Revision, req.Consistency, req.Count = revision, c, false
	if r.pages.limit > 0 {
		req.Limit = uint64(max(r.pages.limit-r.pages.delivered, 1)) // 0 would be no limit
	}
	switch {
	case r.last == "":
	case req.GetReverse():
		req.Range.To = []byte(r.last)
	default:
		req.Range.From = []byte(r.last + "\x00")
	}
	return req
}

// check has nothing to do, because a member refuses the request unless it has the revision.
func (*listRest) check(*kvv1.ListResponse) error { return nil }

// Change is a change of one key. The receiver owns the values.
type Change struct {
	// Deleted: the key was deleted. KV then has the key and, as ModRevision, the revision of the
	// deletion.
	Deleted bool
	KV      KeyValue
	// Prev is the key as it was before, if the option WatchPrev was given and the key existed.
	Prev *KeyValue
	// LeaseEnded: the key was deleted because its lease expired or was revoked. It is false on etcd, and for a deletion
	// from before cluster version 6.
	LeaseEnded bool
}

func changeOf(c *kvv1.Change) Change {
	return Change{
		Deleted: c.GetKind() == kvv1.Change_KIND_DELETE, KV: keyValueOf(string(c.GetKv().GetKey()), c.GetKv()),
		Prev: maybeKeyValue(c.GetPrev()), LeaseEnded: c.GetKv().GetLeaseEnded(),
	}
}

// KeyHistory is the result of History. It reads the changes page by page while they are iterated.
// It is for one goroutine, except for Close. Iterate it to the end, or close it.
type KeyHistory struct {
	Header
	// Freshness is set for stale reads only.
	Freshness *Freshness
	// Oldest is the oldest revision whose changes are kept.
	Oldest uint64

	pages *pages[kvv1.HistoryResponse]
	rest  *historyRest
}

// History reads the changes of a key that are kept. It returns when the first page is there. Its
// time is bounded as that of List. After an interruption it goes on, unless the history was compacted meanwhile.
// The options are Stale, Limit and At. Errors: those of Get.
func (c *Client) History(ctx context.Context, key string, opts ...ReadOption) (*KeyHistory, error) {
	o, err := apply("History", opts)
	if err != nil {
		return nil, err
	}
	p, err := c.openPages[kvv1.HistoryResponse](ctx, o, kvv1.KV_History_FullMethodName,
		&kvv1.HistoryRequest{Key: []byte(key), Limit: uint64(o.limit), Consistency: consistency(o.stale)})
	if err != nil {
		return nil, err
	}
	first := p.stream.First
	revision, oldest := first.GetHeader().GetRevision(), first.GetOldestRevision()
	return &KeyHistory{
		Header: headerOf(first.GetHeader()), Freshness: freshnessOf(first.GetFreshness()), Oldest: oldest,
		pages: p, rest: &historyRest{key: []byte(key), revision: revision, oldest: oldest, next: revision},
	}, nil
}

// All yields the changes, newest first. The last one may be older than Oldest: it is the version
// that the key had right before that revision. It can be used once. After an error, which comes
// last and with a zero Change, changes are missing.
func (h *KeyHistory) All() iter.Seq2[Change, error] {
	return func(yield func(Change, error) bool) {
		for page, err := range h.pages.all(h.rest) {
			if err != nil {
				yield(Change{}, err)
				return
			}
			for _, c := range page.GetChanges() {
				revision := c.GetKv().GetModRevision()
				if h.rest.resumed && revision > h.rest.next {
					continue
				}
				h.rest.next = revision - 1
				if !h.pages.admit() || !yield(changeOf(c), nil) {
					return
				}
			}
			h.pages.more = h.pages.more || page.GetMore()
		}
	}
}

// More reports, after All has ended, whether there are more changes than the limit.
func (h *KeyHistory) More() bool { return h.pages.more }

// Close ends the history. It may be called at any time, from any goroutine and repeatedly.
func (h *KeyHistory) Close() { h.pages.close() }

// historyRest is the rest of a history. A request cannot say where to begin, so the member sends the history again,
// and All skips what it has yielded or what is newer than the first answer.
type historyRest struct {
	key              []byte
	revision, oldest uint64 // of the first answer
	next             uint64 // the highest revision that a change still to be yielded may have
	resumed          bool
}

func (r *historyRest) request(c kvv1.Consistency) proto.Message {
	return &kvv1.HistoryRequest{Key: r.key, Consistency: c}
}

func (r *historyRest) check(first *kvv1.HistoryResponse) error {
	switch oldest := first.GetOldestRevision(); {
	case first.GetHeader().GetRevision() < r.revision:
		return ErrFutureRevision.Withf("the history was interrupted, and the member is behind revision %d", r.revision)
	case oldest > r.oldest:
		return ErrCompacted.Withf("the history was interrupted, and now begins at revision %d", oldest).
			WithRevision(oldest)
	}
	r.resumed = true
	return nil
}
