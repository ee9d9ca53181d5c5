package connlimit

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"syscall"
	"time"

	"kv/node/bounds"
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
		l.server.log.Warn("cannot accept a connection: raise the limit of open files (ulimit -n)", "error", err)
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
		answers: newBudget(bounds.ConnUnsent), unsent: make(map[*reservation]struct{}),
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

// A refused connection stays open for refusalTimeout. If another one needs its place and its client has got the error,
// it is closed after refusalLinger, which is enough to send that.
const (
	refusalTimeout = time.Second
	refusalLinger  = 20 * time.Millisecond
)

// refusal is the state of a connection beyond Limits.Conns.
type refusal struct {
	err  error
	told func() // notes that a call has got err; may be called again
	end  func() // frees its place; may be called again
}

// refuse makes all calls of a connection fail. It waits while too many others are being refused, so further clients
// stay in the kernel's queue and take no file descriptor.
func (s *Server) refuse(c *conn) {
	reason := fmt.Sprintf("all its %d connections are in use", s.limits.Conns)
	if files := maxFiles(); s.limits.Conns == connsOf(files) {
		reason += fmt.Sprintf(", and it may open only %d files: raise that limit (ulimit -n)", files)
	}
	s.log.Warn("refused a connection", "from", c.address.String(), "port", c.LocalAddr().String(), "reason", reason)
	s.awaitPlace()
	timer := time.AfterFunc(time.Hour, func() { _ = c.Close() })
	c.refusal = &refusal{
		err: kverr.ErrUnreachable.Withf("the node accepts no more clients: %s", reason),
		told: sync.OnceFunc(func() {
			select {
			case s.told <- timer:
			default:
			}
		}),
		end: sync.OnceFunc(func() {
			timer.Stop()
			<-s.refused
		}),
	}
	timer.Reset(refusalTimeout)
}

// awaitPlace takes a place for a refused connection.
func (s *Server) awaitPlace() {
	for told := s.told; ; {
		if len(s.refused) < cap(s.refused) {
			told = nil
		}
		select {
		case s.refused <- struct{}{}:
			return
		case timer := <-told:
			if timer.Stop() { // its connection is still open
				timer.Reset(refusalLinger)
				told = nil
			}
		}
	}
}

// Refusal returns the error for a call on a connection beyond Limits.Conns, and nil for other calls.
// Only a call that gRPC does not serve needs it.
func Refusal(ctx context.Context) error {
	c := connOf(ctx)
	if c == nil || c.refusal == nil {
		return nil
	}
	c.refusal.told()
	return c.refusal.err
}
