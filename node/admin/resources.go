package admin

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"math"
	"runtime/metrics"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"kv/internal/pki"
	"kv/node/auth"
	"kv/node/fsm"
	kvv1 "kv/proto/kv/v1"
)

// This file measures what a member can run out of: disk, memory, quota, and the lifetime of its certificates.

const (
	// freeSpaceTimeout bounds the wait for a file system that hangs.
	freeSpaceTimeout = 500 * time.Millisecond
	// longStall is the shortest disk operation that counts as a stall.
	longStall = time.Second
	// refusalAge is how long a refusal by the quota is reported.
	refusalAge = 5 * time.Minute
)

// MonitorConfig says where a node stores its data, and in pieces of which size.
type MonitorConfig struct {
	DataDir                     string
	SnapshotBytes, SegmentBytes int64
	Keyring                     *auth.Keyring // nil in an open cluster
}

// Monitor observes the resources of a node. It is safe for concurrent use.
type Monitor struct {
	cfg     MonitorConfig
	asking  singleflight.Group // so that only one goroutine waits for a file system that hangs
	stalled bool               // at the last call of ObserveDisk
	stalls  atomic.Uint64
	refusal atomic.Pointer[quotaRefusal] // the latest
}

// NewMonitor returns a Monitor that has observed nothing yet.
func NewMonitor(cfg MonitorConfig) *Monitor { return &Monitor{cfg: cfg} }

// ObserveDisk counts the stalls. One goroutine calls it regularly with the age of the current disk operation.
func (m *Monitor) ObserveDisk(age time.Duration) {
	if age >= longStall && !m.stalled {
		m.stalls.Add(1)
	}
	m.stalled = age >= longStall
}

// Stalls returns the number of disk operations that have taken a second or more.
func (m *Monitor) Stalls() uint64 { return m.stalls.Load() }

// free returns the free bytes in the file system of a directory, nil if they are not known.
func (m *Monitor) free(dir string) *uint64 {
	select {
	case r := <-m.asking.DoChan(dir, func() (any, error) { return freeBytes(dir), nil }):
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

// QuotaRefused notes that the quota has refused a write while the store had liveBytes.
func (m *Monitor) QuotaRefused(liveBytes uint64) {
	m.refusal.Store(&quotaRefusal{time.Now(), liveBytes})
}

// Report returns what a member with a state can run out of, except for its connections.
func (m *Monitor) Report(state fsm.Stats) *kvv1.Resources {
	// The log grows to the size of a snapshot before the next is due, and a new snapshot is written before an old one is
	// deleted. There should be room for two such rounds.
	snapshot := state.LiveBytes + state.HistoryBytes + state.ArchiveBytes
	round := max(uint64(m.cfg.SnapshotBytes), snapshot) + snapshot
	r := &kvv1.Resources{
		DiskFreeBytes:   m.free(m.cfg.DataDir),
		DiskNeededBytes: 2*round + uint64(cmp.Or(m.cfg.SegmentBytes, 64<<20)),
		MaxLeases:       fsm.MaxLeases,
	}
	memory := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/gomemlimit:bytes"}}
	metrics.Read(memory)
	if r.MemoryBytes = memory[0].Value.Uint64(); memory[1].Value.Uint64() != math.MaxInt64 {
		r.MemoryLimitBytes = memory[1].Value.Uint64()
	}
	if last := m.refusal.Load(); last != nil {
		r.QuotaRefused = time.Since(last.at) < refusalAge && state.LiveBytes >= last.liveBytes
	}
	if keyring := m.cfg.Keyring; keyring != nil {
		path := certificatePath(keyring.Credentials())
		if !keyring.External() {
			path = path[len(path)-1:] // the CA: the member renews its own certificate
		}
		c := firstToExpire(path)
		r.Certificate, r.CertificateIsCa, r.CertificateExpiry = c.Subject.String(), c.IsCA, c.NotAfter.Unix()
		if err := keyring.Err(); err != nil {
			r.CertificateFailure = strings.ToValidUTF8(err.Error(), "?") // it has paths
		}
	}
	return r
}

// CertificateExpiry returns when the member's certificate or the first of its issuers expires; zero if it has none.
func (m *Monitor) CertificateExpiry() time.Time {
	if m.cfg.Keyring == nil {
		return time.Time{}
	}
	return firstToExpire(certificatePath(m.cfg.Keyring.Credentials())).NotAfter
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
