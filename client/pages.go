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

const (
	// maxIdleResumes is how often in a row an answer may be resumed without getting any further.
	maxIdleResumes = 2
	// resumePause is the wait before an answer is resumed.
	resumePause = 20 * time.Millisecond
)

// pages is an answer that comes in pages of type P. A member ends the stream of a slow receiver, and may stop at any
// time. Then the rest of the answer is asked for again.
type pages[P any] struct {
	client  *Client
	ctx     context.Context // ends with close as well
	close   context.CancelFunc
	method  string
	at      string
	stale   bool
	timeout time.Duration // for each page; 0 if the context has a deadline

	stream *route.Stream[P]
	header *kvv1.Header // of the first page
	used   bool

	limit     int  // of the items; 0 for none
	delivered int  // the number of items that the receiver has got
	more      bool // there are more items than the limit
}

// remainder describes the part of an answer that the receiver has not got yet.
type remainder[P any] interface {
	// request returns the request for that part, or nil if the answer cannot be resumed.
	request(kvv1.Consistency) proto.Message
	// check returns an error unless the first page of the response continues the answer without a gap.
	check(first *P) error
}

func (c *Client) openPages[P any](ctx context.Context, o readConfig, method string, req proto.Message) (
	*pages[P], error,
) {
	p := &pages[P]{client: c, method: method, at: o.at, stale: o.stale, limit: o.limit}
	if _, ok := ctx.Deadline(); !ok {
		p.timeout = c.cfg.Timeout
	}
	p.ctx, p.close = context.WithCancel(ctx)
	if err := p.open(req); err != nil {
		p.close()
		return nil, err
	}
	p.header = p.stream.GetHeader()
	return p, nil
}

func (p *pages[P]) open(req proto.Message) error {
	o := route.Options{At: p.at, Local: p.stale, Cluster: p.header.GetClusterId()}
	stream, err := p.client.router.Open[P](p.ctx, o, p.method, req)
	if err == nil {
		p.stream = stream
	}
	return err
}

// all yields the pages, and then an error if some are missing. It can be used once, and closes the stream. rest is
// nil for an answer that cannot be resumed.
func (p *pages[P]) all(rest remainder[P]) iter.Seq2[*P, error] {
	return func(yield func(*P, error) bool) {
		defer p.close()
		if p.used {
			yield(nil, ErrInvalid.Withf("a result can be iterated only once"))
			return
		}
		p.used = true
		idle, before := 0, 0
		for page, err := p.stream.First, error(nil); yield(page, err) && err == nil; {
			page, err = p.stream.Recv(p.timeout)
			if errors.Is(err, io.EOF) {
				return
			}
			if p.delivered > before {
				idle, before = 0, p.delivered
			}
			if err != nil && idle < maxIdleResumes {
				idle++
				page, err = p.resume(rest, err)
			}
		}
	}
}

// admit counts an item that the receiver is about to get. It reports false if the item is beyond the limit, as one of
// a resumed answer may be.
func (p *pages[P]) admit() bool {
	if p.limit > 0 && p.delivered == p.limit {
		p.more = true
		return false
	}
	p.delivered++
	return true
}

// resume asks for the rest of an answer whose stream has ended with the error broken. It returns the first page.
func (p *pages[P]) resume(rest remainder[P], broken error) (*P, error) {
	if rest == nil || rest.request(consistency(p.stale)) == nil {
		return nil, broken
	}
	p.stream.Close()
	began := time.Now()
	for {
		if err := p.client.router.Resume(p.ctx, p.stream.Address, broken, resumePause); err != nil {
			return nil, err
		}
		err := p.reopen(rest)
		if p.stale && errors.Is(err, ErrFutureRevision) { // this member is behind the one that began the answer
			p.stale = false
			err = p.reopen(rest)
		}
		mayBeRestarting := p.at != "" && errors.Is(err, ErrUnreachable) && time.Since(began) < p.client.cfg.Timeout
		switch {
		case err == nil:
			return p.stream.First, nil
		case !mayBeRestarting:
			return nil, err
		}
		broken = err
	}
}

// reopen replaces the stream with one for the rest of the answer.
func (p *pages[P]) reopen(rest remainder[P]) error {
	p.stream.Close()
	if err := p.open(rest.request(consistency(p.stale))); err != nil {
		return err
	}
	if cluster := p.header.GetClusterId(); cluster != "" && p.stream.GetHeader().GetClusterId() != cluster {
		return ErrClusterMismatch.Withf("the cluster was replaced during this call").WithOutcome(NotDone)
	}
	return rest.check(p.stream.First)
}
