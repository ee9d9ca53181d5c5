package connlimit

import (
	"context"
	"maps"
	"slices"
)

// This file closes the connections that would delay the stop of a server.

// CloseConnections closes all connections. Stop alone waits for those that have not finished their handshake.
func (s *Server) CloseConnections() {
	s.mu.Lock()
	conns := slices.Collect(maps.Keys(s.conns))
	s.mu.Unlock()
	for _, c := range conns {
		_ = c.Close()
	}
}

// MarkExpendable marks the connection of a call as one that a stopping server need not wait for. GracefulStop alone
// waits for all streams, also for those that a client only keeps open for later.
func MarkExpendable(ctx context.Context) {
	c := connOf(ctx)
	c.server.mu.Lock()
	defer c.server.mu.Unlock()
	c.expendable = true
	if c.server.stopping {
		_ = c.Conn.Close()
	}
}

// CloseExpendable closes the connections that MarkExpendable has marked, and those that it marks later.
func (s *Server) CloseExpendable() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopping = true
	for c := range s.conns {
		if c.expendable {
			_ = c.Conn.Close() // gRPC notices when it reads
		}
	}
}
