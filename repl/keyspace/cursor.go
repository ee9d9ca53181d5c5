// Package keyspace finds its way among many keys: it reads them in pages at one revision, groups them into folders, and
// matches them with patterns. `list`, `tree`, `find`, the Tab key and the page share it.
package keyspace

import (
	"context"
	"errors"

	"kv/client"
)

const (
	// PageKeys is the usual number of keys in a page.
	PageKeys = 1000
	// pageBytes ends a page early, so that it fits into memory.
	pageBytes = 4 << 20
	// windowKeys is the number of keys in the range of a request to etcd above which the next range is narrower.
	windowKeys = 16 * PageKeys
)

// Cursor reads the keys of a range as they are at one revision. No call is open between two pages: a member ends an
// answer that is not read for 30 s, and a person with a pager takes longer.
//
// On kv, a page costs as much as its keys, and a count two binary searches. etcd visits each key in the range of a
// request, whatever its limit is, so to ask for the whole rest again and again would take quadratic time. There, a
// request covers a window: the keys that share their first bytes with the next one.
type Cursor struct {
	Client *client.Client
	// Rest has the keys that were not read yet.
	Rest client.Range
	// Revision is 0 for the newest. The first answer sets it.
	Revision uint64
	// Stale and At are the options of the client. The first stale answer sets At.
	Stale bool
	At    string

	Order             client.SortBy
	Reverse, KeysOnly bool
	// WithinGrants leaves out the keys that the user may not read, unless that is all of them. It needs ascending keys.
	WithinGrants bool
	// Began is called with the first answer; may be nil.
	Began func(*client.Listing)

	granted []string // the prefixes to which the cursor is confined; nil if it is not
	window  int      // how many bytes the keys of the next request share with Rest.From
	etcd    bool     // known after the first answer
	done    bool
}

// Done reports whether all keys were read. If not, the next page may still be empty.
func (c *Cursor) Done() bool { return c.done }

// Granted returns the prefixes to which WithinGrants has confined the cursor, nil if nothing is left out.
func (c *Cursor) Granted() []string { return c.granted }

// Paged reports whether Next can continue after a page. If not, its limit is that of the whole list.
func (c *Cursor) Paged(ctx context.Context) bool {
	// In another order, the rest is not a range. On etcd, each page of a reverse list would read all of the rest.
	return c.Order == client.SortByKey && !(c.Reverse && c.Client.IsEtcd(ctx))
}

// Next reads the next keys, at most limit.
func (c *Cursor) Next(ctx context.Context, limit int) ([]client.KeyValue, error) {
	page, err := c.next(ctx, limit)
	if !c.WithinGrants || c.granted != nil || !errors.Is(err, client.ErrPermissionDenied) {
		return page, err
	}
	if c.granted = Readable(ctx, c.Client, c.Rest); c.granted == nil {
		return nil, err
	}
	return c.next(ctx, limit)
}

func (c *Cursor) next(ctx context.Context, limit int) (page []client.KeyValue, err error) {
	parts := c.readable(c.Rest)
	if c.done = c.done || len(parts) == 0; c.done {
		return nil, nil
	}
	keys, paged := parts[0], c.Paged(ctx)
	windowed := paged && !c.Reverse && c.etcd
	options := []client.ReadOption{client.Sorted(c.Order), client.Limit(limit)}
	if windowed {
		c.window = min(c.window, len(keys.From))
		keys = intersect(keys, client.Prefix(keys.From[:c.window]))
		options = append(options, client.WithCount())
	}
	if c.Reverse {
		options = append(options, client.Reverse())
	}
	if c.KeysOnly {
		options = append(options, client.KeysOnly())
	}
	answer, err := c.list(ctx, keys, options...)
	if err != nil {
		return nil, err
	}
	page = make([]client.KeyValue, 0, min(limit, PageKeys))
	size, more := 0, false
	for kv, err := range answer.All() {
		if err != nil {
			return nil, err
		}
		if more = paged && size >= pageBytes; more {
			break
		}
		size += len(kv.Key) + len(kv.Value)
		page = append(page, kv)
	}
	switch more = more || answer.More(); {
	case !paged || c.Reverse && !more:
		c.done = true
	case c.Reverse:
		c.Rest.To = page[len(page)-1].Key
	case !more:
		c.advance(keys.To)
		c.window = max(c.window-1, 0)
	case len(page) > 0:
		c.advance(page[len(page)-1].Key + "\x00")
		if answer.Count > windowKeys {
			c.window++
		}
	}
	return page, nil
}

// skip passes over the keys with a prefix, and over all before them.
func (c *Cursor) skip(prefix string) { c.advance(client.Prefix(prefix).To) }

// advance passes over the keys before the end of a range, where "" is no limit.
func (c *Cursor) advance(to string) {
	c.Rest.From = max(c.Rest.From, to)
	c.done = c.done || to == "" || isEmpty(c.Rest)
}

// Count returns the number of keys in a range, at the revision of the cursor. Call Next first.
func (c *Cursor) Count(ctx context.Context, keys client.Range) (n uint64, err error) {
	for _, part := range c.readable(keys) {
		answer, err := c.list(ctx, part, client.CountOnly())
		if err != nil {
			return 0, err
		}
		answer.Close()
		n += answer.Count
	}
	return n, nil
}

// list makes a request, and keeps the revision of the first answer for all others.
func (c *Cursor) list(ctx context.Context, keys client.Range, options ...client.ReadOption) (*client.Listing, error) {
	options = append(options, client.Within(keys), client.AtRevision(c.Revision), client.At(c.At))
	if c.Stale {
		options = append(options, client.Stale())
	}
	answer, err := c.Client.List(ctx, "", options...)
	if err != nil {
		return nil, err
	}
	c.etcd = c.Client.IsEtcd(ctx)
	if c.Revision == 0 && c.Began != nil {
		c.Began(answer)
	}
	if c.Revision = answer.Revision; c.Stale {
		c.At = answer.Member // another member may not have reached this revision
	}
	return answer, nil
}
