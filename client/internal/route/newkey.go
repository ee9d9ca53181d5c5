package route

import (
	"kv/proto/kverr"
)

// KeyFile is the file with the client's private key, which another program may replace. The version of the key rises
// each time the file has another key. A renewed certificate keeps its key.
type KeyFile interface {
	// KeyVersion returns the version that the file had when it was last read. It does no I/O.
	KeyVersion() uint64
	// ReadKeyVersion reads the file, and returns its version.
	ReadKeyVersion() uint64
}

// noKeyFile is the KeyFile of a client without a credentials file.
type noKeyFile struct{}

func (noKeyFile) KeyVersion() uint64     { return 0 }
func (noKeyFile) ReadKeyVersion() uint64 { return 0 }

// UseKeyFile must be called before the first request.
func (r *Router) UseKeyFile(f KeyFile) { r.pool.keyFile = f }

// unlessNewKey returns e, the error of an attempt, unless the member has refused a key that the file no longer has. A
// connection keeps the key of its handshake, so all old connections are closed then, and the request is tried again.
func (r *Router) unlessNewKey(c *conn, e *kverr.Error) *kverr.Error {
	if !e.Is(kverr.ErrUnauthenticated) {
		return e
	}
	version := r.pool.keyFile.ReadKeyVersion()
	if version == c.keyVersion {
		return e
	}
	for _, old := range r.pool.takeOlder(version) {
		old.close()
	}
	return kverr.ErrLostConnection.Withf("the credentials file has a new key").WithOutcome(e.Outcome)
}

// takeOlder removes the connections that are older than a version of the key, and returns them.
func (p *pool) takeOlder(keyVersion uint64) (older []*conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for address, c := range p.conns {
		if c.keyVersion < keyVersion {
			older = append(older, c)
			delete(p.conns, address)
		}
	}
	return older
}

// checkSameKey returns an error if a write that may have been executed would be sent again with another key. That key
// may be a new user's. The store keeps the request IDs of each user apart, so it would execute the write twice.
func (r *Router) checkSameKey(q *request, a *attempts) *kverr.Error {
	mayBeDone := q.Kind == Write && (a.unknown || q.open.count() > 0)
	if mayBeDone && r.pool.keyFile.ReadKeyVersion() != q.keyVersion {
		return kverr.ErrLostConnection.Withf("the credentials file got a new key before the write was answered")
	}
	return nil
}
