package connlimit

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"kv/proto/kverr"
)

// listener accepts connections within the limits.
type listener struct {
	net.Listener
	server *Server
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	plain, err := l.Listener.Accept()
	if errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) { // gRPC tries again, silently
		l.server.log.warn("cannot accept a connection: raise the limit of open files (ulimit -n)", "error", err)
	}
	if err != nil {
		return nil, err
	}
	return l.server.add(plain), nil
}

// add takes in a connection. If there are too many, it only serves to tell its client so.
func (s *Server) add(plain net.Conn) *conn {
	c := &conn{
		Conn: plain, server: s, frames: frames{left: prefaceBytes}, lastUse: s.uses.Add(1),
		answers: newBudget(maxConnUnsent), unsent: make(map[*reservation]struct{}),
	}
	c.address = address{plain.RemoteAddr(), c}
	if !s.tryAdd(c) {
		s.refuse(c)
	}
	return c
}

func (s *Server) tryAdd(c *conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.conns) >= s.limits.Conns && !s.closeIdle() {
		return false
	}
	s.conns[c] = struct{}{}
	return true
}

// A refused connection stays open until its first call has its error, or until its client has had time to make one.
const (
	refusalTimeout = time.Second
	refusalLinger  = 20 * time.Millisecond
)

// refusal is the state of a connection beyond Limits.Conns.
type refusal struct {
	err   error
	told  atomic.Bool // a call has got err
	timer *time.Timer // closes the connection
	free  func()      // returns its place in Server.refused; may be called again
}

// refuse makes all calls of a connection fail. It waits while too many others are being refused, so further clients
// stay in the kernel's queue and take no file descriptor.
func (s *Server) refuse(c *conn) {
	reason := fmt.Sprintf("all its %d connections are in use", s.limits.Conns)
	if files := maxFiles(); s.limits.Conns == connsOf(files) {
		reason += fmt.Sprintf(", and it may open only %d files: raise that limit (ulimit -n)", files)
	}
	s.log.warn("refused a connection", "from", c.address.String(), "port", c.LocalAddr().String(), "reason", reason)
	s.refused <- struct{}{}
	c.refusal = &refusal{err: kverr.ErrUnreachable.Withf("the node accepts no more clients: %s", reason), free: sync.OnceFunc(func() { <-s.refused })}
	c.refusal.timer = time.AfterFunc(refusalTimeout, func() { _ = c.Close() })
}

// Refusal returns the error for a call on a connection beyond Limits.Conns, which is then closed, and nil for other
// calls. Only a call that gRPC does not serve needs it.
func Refusal(ctx context.Context) error {
	c := connOf(ctx)
	if c == nil || c.refusal == nil {
		return nil
	}
	if c.refusal.told.CompareAndSwap(false, true) {
		c.refusal.timer.Reset(refusalLinger)
	}
	return c.refusal.err
}
