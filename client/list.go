package client

import (
	"context"
	"errors"
	"io"
	"iter"
	"time"

	"google.golang.org/protobuf/proto"

	"kv/client/internal/route"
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
	more  bool
}

// List reads the keys that begin with a prefix; "" is all keys. It returns when the first page is
// there.
//
// A deadline of ctx bounds the whole listing. Without one, each page has the client's timeout. A
// member ends a listing with ErrTimeout if no page is read for 30 s. Errors: those of Get, and
// ErrInvalid for Within together with a prefix.
func (c *Client) List(ctx context.Context, prefix string, opts ...ReadOption) (*Listing, error) {
	o := options[readConfig](opts)
	if o.within == nil {
		o.within = new(Prefix(prefix))
	} else if prefix != "" {
		return nil, ErrInvalid.Withf("the prefix %q and a range exclude each other", prefix)
	}
	req := o.listRequest(o.within)
	req.Consistency = consistency(o.stale)
	p, err := openPages[kvv1.ListResponse](ctx, c, o, kvv1.KV_List_FullMethodName, req)
	if err != nil {
		return nil, err
	}
	first := p.stream.First
	return &Listing{Header: headerOf(first.GetHeader()), Freshness: freshnessOf(first.GetFreshness()), Count: first.GetCount(), pages: p}, nil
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

		MinModRevision: r.minMod, MaxModRevision: r.maxMod,
		MinCreateRevision: r.minCreate, MaxCreateRevision: r.maxCreate,
	}
}

// All yields the keys in order. It can be used once. After an error, which comes last and with a
// zero KeyValue, keys are missing. The caller owns the values.
func (l *Listing) All() iter.Seq2[KeyValue, error] {
	return func(yield func(KeyValue, error) bool) {
		for page, err := range l.pages.all() {
			if err != nil {
				yield(KeyValue{}, err)
				return
			}
			for _, kv := range page.GetKvs() {
				if !yield(keyValueOf(string(kv.GetKey()), kv), nil) {
					return
				}
			}
			l.more = page.GetMore()
		}
	}
}

// More reports, after All has ended, whether there are more keys than the limit.
func (l *Listing) More() bool { return l.more }

// Close ends the listing. It may be called at any time, from any goroutine and repeatedly.
func (l *Listing) Close() { l.pages.stream.Close() }

// Change is a change of one key. The receiver owns the values.
type Change struct {
	// Deleted: the key was deleted. KV then has the key and, as ModRevision, the revision of the
	// deletion.
	Deleted bool
	KV      KeyValue
	// Prev is the key as it was before, if the option WatchPrev was given and the key existed.
	Prev *KeyValue
}

func changeOf(c *kvv1.Change) Change {
	return Change{Deleted: c.GetKind() == kvv1.Change_KIND_DELETE, KV: keyValueOf(string(c.GetKv().GetKey()), c.GetKv()), Prev: maybeKeyValue(c.GetPrev())}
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
	more  bool
}

// History reads the changes of a key that are kept. It returns when the first page is there. Its
// time is bounded as that of List. The options are Stale, Limit and At. Errors: those of Get.
func (c *Client) History(ctx context.Context, key string, opts ...ReadOption) (*KeyHistory, error) {
	o := options[readConfig](opts)
	p, err := openPages[kvv1.HistoryResponse](ctx, c, o, kvv1.KV_History_FullMethodName,
		&kvv1.HistoryRequest{Key: []byte(key), Limit: uint64(o.limit), Consistency: consistency(o.stale)})
	if err != nil {
		return nil, err
	}
	first := p.stream.First
	return &KeyHistory{Header: headerOf(first.GetHeader()), Freshness: freshnessOf(first.GetFreshness()), Oldest: first.GetOldestRevision(), pages: p}, nil
}

// All yields the changes, newest first. The last one may be older than Oldest: it is the version
// that the key had right before that revision. It can be used once. After an error, which comes
// last and with a zero Change, changes are missing.
func (h *KeyHistory) All() iter.Seq2[Change, error] {
	return func(yield func(Change, error) bool) {
		for page, err := range h.pages.all() {
			if err != nil {
				yield(Change{}, err)
				return
			}
			for _, c := range page.GetChanges() {
				if !yield(changeOf(c), nil) {
					return
				}
			}
			h.more = page.GetMore()
		}
	}
}

// More reports, after All has ended, whether there are more changes than the limit.
func (h *KeyHistory) More() bool { return h.more }

// Close ends the history. It may be called at any time, from any goroutine and repeatedly.
func (h *KeyHistory) Close() { h.pages.stream.Close() }

// pages is an answer that comes in pages of type P.
type pages[P any] struct {
	stream  *route.Stream[P]
	timeout time.Duration // for each page; 0 if the context has a deadline
	used    bool
}

func openPages[P any](ctx context.Context, c *Client, o readConfig, method string, req proto.Message) (*pages[P], error) {
	s, err := route.Open[P](ctx, c.router, route.Options{At: o.at, Local: o.stale}, method, req)
	if err != nil {
		return nil, err
	}
	p := &pages[P]{stream: s}
	if _, ok := ctx.Deadline(); !ok {
		p.timeout = c.cfg.Timeout
	}
	return p, nil
}

// all yields the pages, and then an error if some are missing. It can be used once, and closes the
// stream.
func (p *pages[P]) all() iter.Seq2[*P, error] {
	return func(yield func(*P, error) bool) {
		defer p.stream.Close()
		if p.used {
			yield(nil, ErrInvalid.Withf("a result can be iterated only once"))
			return
		}
		p.used = true
		for page, err := p.stream.First, error(nil); !errors.Is(err, io.EOF); page, err = p.stream.Recv(p.timeout) {
			if !yield(page, err) || err != nil {
				return
			}
		}
	}
}
