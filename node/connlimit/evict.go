package connlimit

import "time"

// The server closes a connection for one of the three reasons in this file, and logs each.

// closeIdle closes the connection that has been without a call for the longest time. s.mu is held.
func (s *Server) closeIdle() bool {
	return s.closeWorst("it is idle, and the port has too many connections", func(c *conn) uint64 {
		if c.calls > 0 {
			return 0
		}
		return ^c.lastUse
	})
}

// closeHeaviest closes the connection that holds the most, if all together hold too much.
func (s *Server) closeHeaviest() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.held.Load() > s.limits.Bytes {
		s.closeWorst("the calls of the port hold too much memory, and its calls the most", func(c *conn) uint64 { return uint64(c.held) })
	}
}

// closeWorst closes the connection of the highest rank above 0, and reports whether there is one.
// s.mu is held.
func (s *Server) closeWorst(reason string, rank func(*conn) uint64) bool {
	var worst *conn
	highest := uint64(0)
	for c := range s.conns {
		c.mu.Lock()
		if r := rank(c); r > highest {
			worst, highest = c, r
		}
		c.mu.Unlock()
	}
	if worst != nil {
		s.evict(worst, reason)
	}
	return worst != nil
}

// evict closes a connection. s.mu is held.
func (s *Server) evict(c *conn, reason string) {
	s.log.Warn("closed a connection", "from", c.address.String(), "port", c.LocalAddr().String(), "reason", reason)
	delete(s.conns, c)
	c.forget()
	_ = c.Conn.Close() // gRPC notices when it reads
}

// progress is how far a connection has come with its large messages.
type progress struct{ written, unsent int64 }

// stalledSince reports whether a connection has sent less than a sixteenth of what waited, and less than 1 MiB.
func (p progress) stalledSince(before progress) bool {
	return p.written-before.written < min(min(before.unsent, p.unsent)/16, 1<<20)
}

// noteShortage is called when a call lacks memory that responses hold. If that lasts, the connections whose clients
// do not read are closed: gRPC cannot take a message back.
func (s *Server) noteShortage() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.shortage = time.Now()
	s.observe()
}

// observe notes the progress of all connections, unless closeStalled is due already. s.mu is held.
func (s *Server) observe() {
	if s.observed != nil {
		return
	}
	s.observed = make(map[*conn]progress, len(s.conns))
	for c := range s.conns {
		s.observed[c] = c.progress()
	}
	time.AfterFunc(s.limits.stallTimeout(), s.closeStalled)
}

func (s *Server) closeStalled() {
	s.mu.Lock()
	defer s.mu.Unlock()
	observed := s.observed
	s.observed = nil
	if !s.large.short() && !s.huge.short() && time.Since(s.shortage) > s.limits.stallTimeout()/2 {
		return
	}
	for c := range s.conns {
		if c.progress().stalledSince(observed[c]) {
			s.evict(c, "its client does not read its responses, and others wait for their memory")
		}
	}
	s.observe()
}
