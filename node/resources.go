package node

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"errors"
	"math"
	"runtime/metrics"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"kv/node/fsm"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
	"kv/proto/pki"
)

const (
	// freeSpaceTimeout bounds the wait for a file system that hangs.
	freeSpaceTimeout = 500 * time.Millisecond
	// longStall is the shortest disk operation that counts as a stall.
	longStall = time.Second
	// refusalAge is how long a refusal by the quota is reported.
	refusalAge = 5 * time.Minute
)

// diskWatch observes the disk of a node.
type diskWatch struct {
	asking  singleflight.Group // so that only one goroutine waits for a file system that hangs
	stalled bool               // at the last call of observe
	stalls  atomic.Uint64
}

// observe counts the stalls. One goroutine calls it regularly with the age of the current disk operation.
func (d *diskWatch) observe(age time.Duration) {
	if age >= longStall && !d.stalled {
		d.stalls.Add(1)
	}
	d.stalled = age >= longStall
}

// free returns the free bytes in the file system of a directory, nil if they are not known.
func (d *diskWatch) free(dir string) *uint64 {
	select {
	case r := <-d.asking.DoChan(dir, func() (any, error) { return freeBytes(dir), nil }):
		return r.Val.(*uint64)
	case <-time.After(freeSpaceTimeout):
		return nil
	}
}

// quotaRefusal is a write that the quota has refused.
type quotaRefusal struct {
	at        time.Time
	liveBytes uint64 // of the store then
}

// noteFailedWrite remembers the latest write that the quota has refused.
func (n *Node) noteFailedWrite(err error) {
	if m := n.member.Load(); m != nil && errors.Is(err, kverr.ErrQuota) {
		n.refusal.Store(&quotaRefusal{time.Now(), m.machine.Stats().LiveBytes})
	}
}

// resources returns what a member with a state can run out of.
func (n *Node) resources(state fsm.Stats) *kvv1.Resources {
	// The log grows to the size of a snapshot before the next is due, and a new snapshot is written before an old one is
	// deleted. There should be room for two such rounds.
	snapshot := state.LiveBytes + state.HistoryBytes
	round := max(uint64(n.cfg.SnapshotBytes), snapshot) + snapshot
	r := &kvv1.Resources{
		DiskFreeBytes:   n.disk.free(n.cfg.DataDir),
		DiskNeededBytes: 2*round + uint64(cmp.Or(n.cfg.SegmentBytes, 64<<20)),
		Connections:     uint64(n.server.Connections()),
		MaxConnections:  uint64(n.server.MaxConnections()),
		MaxLeases:       fsm.MaxLeases,
	}
	memory := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/gomemlimit:bytes"}}
	metrics.Read(memory)
	if r.MemoryBytes = memory[0].Value.Uint64(); memory[1].Value.Uint64() != math.MaxInt64 {
		r.MemoryLimitBytes = memory[1].Value.Uint64()
	}
	if last := n.refusal.Load(); last != nil {
		r.QuotaRefused = time.Since(last.at) < refusalAge && state.LiveBytes >= last.liveBytes
	}
	if err := n.Live(); err != nil {
		r.Failure = err.Error()
	}
	if n.guard != nil {
		path := certificatePath(n.guard.Keyring.Credentials())
		if !n.guard.Keyring.External() {
			path = path[len(path)-1:] // the CA: the member renews its own certificate
		}
		c := firstToExpire(path)
		r.Certificate, r.CertificateIsCa, r.CertificateExpiry = c.Subject.String(), c.IsCA, c.NotAfter.Unix()
	}
	return r
}

// certificatePath returns the certificate of credentials, followed by its issuers up to a trusted CA. It leaves out the
// other certificates of a bundle. Of two with the same name and key, it takes the one that lasts longer.
func certificatePath(c *pki.Credentials) []*x509.Certificate {
	path := []*x509.Certificate{c.Leaf()}
	for last := c.Leaf(); !slices.Contains(c.CAs, last); path = append(path, last) {
		issuers := slices.DeleteFunc(slices.Concat(c.CAs, c.Chain), func(issuer *x509.Certificate) bool {
			sameKey := len(last.AuthorityKeyId) == 0 || len(issuer.SubjectKeyId) == 0 || bytes.Equal(last.AuthorityKeyId, issuer.SubjectKeyId)
			return !sameKey || !bytes.Equal(last.RawIssuer, issuer.RawSubject) || slices.Contains(path, issuer)
		})
		if len(issuers) == 0 {
			break
		}
		last = slices.MaxFunc(issuers, byExpiry)
	}
	return path
}

func firstToExpire(certificates []*x509.Certificate) *x509.Certificate {
	return slices.MinFunc(certificates, byExpiry)
}

func byExpiry(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }
