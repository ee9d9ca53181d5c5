package connlimit

import (
	"context"
	"io"

	"kv/node/bounds"
	"kv/proto/kverr"
)

// Hold counts memory of a call towards Limits.Bytes, until ctx ends or release is called. It counts nothing for a call
// that is not one of a Server.
func Hold(ctx context.Context, bytes int) (release func()) {
	c := connOf(ctx)
	if c == nil || bytes < smallBytes { // covered by bounds.Call
		return func() {}
	}
	c.hold(func() { c.extra += int64(bytes) })
	undo := func() { c.hold(func() { c.extra -= int64(bytes) }) }
	stop := context.AfterFunc(ctx, undo)
	return func() {
		if stop() {
			undo()
		}
	}
}

// Reserve is Hold for memory that a call can do without. It fails with ErrOverloaded well before a connection would
// have to be closed.
func Reserve(ctx context.Context, bytes int) (release func(), err error) {
	c := connOf(ctx)
	if c == nil || bytes < smallBytes {
		return func() {}, nil
	}
	s := c.server
	s.reserving.Lock()
	defer s.reserving.Unlock()
	if s.held.Load()+int64(bytes) > bounds.Reservable(s.limits.Bytes) {
		s.noteShortage()
		return nil, kverr.Overloaded("too many large responses are in flight on this member")
	}
	return Hold(ctx, bytes), nil
}

// BeginWithBody counts a request of net/http until end is called. ctx must have the peer of its connection. The call
// counts towards Limits.CallRate, and what the handler reads from counted is not an incomplete request.
func BeginWithBody(ctx context.Context, body io.ReadCloser) (counted io.ReadCloser, end func()) {
	c := connOf(ctx)
	c.begun.Add(1)
	k := c.begin()
	return countedBody{body, k}, k.end
}

type countedBody struct {
	io.ReadCloser
	call *call
}

// Read implements io.Reader.
func (b countedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.call.received(n, err != nil)
	return n, err
}
