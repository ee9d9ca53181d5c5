package auth

import (
	"context"
	"slices"
	"sync"
)

// maxAnonymous bounds the anonymous connections of a port. Package connlimit does not close a connection with an open
// call in favor of a new one, so they could otherwise lock out users and members.
const maxAnonymous = 128

// anonymousConns are the connections whose handshake did not identify a current user or member.
type anonymousConns struct {
	mu    sync.Mutex
	conns []*conn // guarded by mu; the oldest first
}

// add closes the oldest connection if there are too many.
func (a *anonymousConns) add(c *conn) {
	a.mu.Lock()
	defer a.mu.Unlock()
	c.anonymous.Store(true)
	if a.conns = append(a.conns, c); len(a.conns) > maxAnonymous {
		_ = a.conns[0].Conn.Close()
		a.conns = slices.Delete(a.conns, 0, 1)
	}
}

func (a *anonymousConns) remove(c *conn) {
	if !c.anonymous.Load() {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	c.anonymous.Store(false)
	a.conns = slices.DeleteFunc(a.conns, func(other *conn) bool { return other == c })
}

// markAuthenticated exempts the connection of a call from maxAnonymous. This member may have learned of the caller
// after the handshake.
func markAuthenticated(ctx context.Context) {
	c := connOf(ctx)
	c.listener.anonymous.remove(c)
}
