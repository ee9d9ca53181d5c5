package client

import (
	"cmp"
	"crypto/tls"
	"log/slog"
	"time"

	"google.golang.org/grpc"

	"kv/client/internal/route"
)

type config struct {
	route.Config
	credentialsFile string
}

// Option changes how a Client works.
type Option func(*config)

// WithTimeout bounds calls whose context has no deadline. Without it they have 5 s, but one that deletes a range or
// the keys of a lease goes on while the cluster is applying its log: millions of keys take seconds.
func WithTimeout(d time.Duration) Option {
	return func(c *config) {
		if d > 0 {
			c.Timeout, c.TimeoutGiven = d, true
		}
	}
}

// WithConnectTimeout ends a call with ErrUnreachable if no member can be reached for this long. By
// default a call tries to connect until its deadline. A Watch always does.
func WithConnectTimeout(d time.Duration) Option {
	return func(c *config) { c.ConnectTimeout = max(d, 0) }
}

// WithUnaryCalls sends each Put, Get, Delete and Txn as a unary gRPC call, such as for
// interceptors. By default they share one stream with each member, which carries several times as
// many.
func WithUnaryCalls() Option { return func(c *config) { c.UnaryCalls = true } }

// WithDialOptions adds options to every connection, after those of the client.
func WithDialOptions(opts ...grpc.DialOption) Option {
	return func(c *config) { c.DialOptions = append(c.DialOptions, opts...) }
}

// WithTLS encrypts every connection with cfg, which must not change afterwards. It is for proxies and for keys
// that are not in a file; otherwise see WithCredentials.
func WithTLS(cfg *tls.Config) Option { return func(c *config) { c.TLS = cfg } }

// WithLogger logs failed attempts at level debug. By default the client logs nothing.
func WithLogger(l *slog.Logger) Option { return func(c *config) { c.Logger = cmp.Or(l, c.Logger) } }

type writeConfig struct {
	prev       bool
	keepValue  bool
	keepLease  bool
	ifRevision *uint64
	lease      LeaseID
	ttl        time.Duration
	via        string
}

// WriteOption changes what a put or a delete writes.
type WriteOption func(*writeConfig)

// IfRevision makes the write fail with ErrConflict unless the key's last change was at this
// revision; 0 means that the key does not exist. OpPut, OpDelete and OpDeleteRange ignore this
// option: put the conditions of a transaction in Txn.If.
func IfRevision(revision uint64) WriteOption {
	return func(w *writeConfig) { w.ifRevision = &revision }
}

// IfAbsent makes the write fail with ErrConflict if the key exists. OpPut, OpDelete and
// OpDeleteRange ignore this option: put the conditions of a transaction in Txn.If.
func IfAbsent() WriteOption { return IfRevision(0) }

// Prev returns the key, or the keys of a deleted range, as they were before.
func Prev() WriteOption { return func(w *writeConfig) { w.prev = true } }

// WithLease attaches the key to a lease. The key is deleted when the lease ends.
func WithLease(id LeaseID) WriteOption { return func(w *writeConfig) { w.lease = id } }

// WithTTL deletes the key after d, 100 ms to 285 years, unless it is put again before. The key gets
// a lease of its own for that.
func WithTTL(d time.Duration) WriteOption { return func(w *writeConfig) { w.ttl = d } }

// KeepValue makes a put keep the key's value, and so change only its lease. The value of the put must be
// empty. It fails with ErrKeyNotFound if the key does not exist.
func KeepValue() WriteOption { return func(w *writeConfig) { w.keepValue = true } }

// KeepLease makes a put leave the key attached to its lease. It fails with ErrKeyNotFound if the key does
// not exist.
func KeepLease() WriteOption { return func(w *writeConfig) { w.keepLease = true } }

// Via sends the write to one member, by name or client address HOST:PORT, which forwards it to the
// leader. If the member cannot be reached, the call fails at once. OpPut ignores it.
func Via(member string) WriteOption { return func(w *writeConfig) { w.via = member } }

// SortBy is the order of a List. Keys that are equal by it are in ascending order, also with Reverse.
type SortBy uint8

// The orders of a List.
const (
	SortByKey SortBy = iota
	SortByCreateRevision
	SortByModRevision
	SortByVersion
	SortByValue
)

type readConfig struct {
	stale     bool
	keysOnly  bool
	count     bool
	countOnly bool
	reverse   bool
	limit     int
	revision  uint64
	sortBy    SortBy
	within    *Range
	at        string

	minMod, maxMod, minCreate, maxCreate uint64
}

// ReadOption changes how Get, List, OpList and History read.
type ReadOption func(*readConfig)

// Stale reads the state of the member that is asked, without a round to the others. It may be old;
// Freshness says how old. It works without a leader.
func Stale() ReadOption { return func(r *readConfig) { r.stale = true } }

// AtRevision reads the state at a revision. 0 is the newest.
func AtRevision(revision uint64) ReadOption {
	return func(r *readConfig) { r.revision = revision }
}

// At asks one member, by name or client address HOST:PORT. If it cannot be reached, the call fails
// at once. "" is any member.
func At(member string) ReadOption { return func(r *readConfig) { r.at = member } }

// Limit bounds the number of keys in a List, or of versions in a History. Without it, or with 0,
// there is no limit.
func Limit(n int) ReadOption { return func(r *readConfig) { r.limit = max(n, 0) } }

// KeysOnly leaves the values out of a List.
func KeysOnly() ReadOption { return func(r *readConfig) { r.keysOnly = true } }

// CountOnly makes a List return the number of keys and no keys. The limit does not apply.
func CountOnly() ReadOption { return func(r *readConfig) { r.countOnly = true } }

// WithCount makes a List return the number of keys in its range, too. Limit, ModifiedBetween and
// CreatedBetween do not apply to a count.
func WithCount() ReadOption { return func(r *readConfig) { r.count = true } }

// ModifiedBetween lists only keys with first <= ModRevision <= last. 0 is no bound.
func ModifiedBetween(first, last uint64) ReadOption {
	return func(r *readConfig) { r.minMod, r.maxMod = first, last }
}

// CreatedBetween lists only keys with first <= CreateRevision <= last. 0 is no bound.
func CreatedBetween(first, last uint64) ReadOption {
	return func(r *readConfig) { r.minCreate, r.maxCreate = first, last }
}

// Reverse makes a List descending.
func Reverse() ReadOption { return func(r *readConfig) { r.reverse = true } }

// Sorted sets the order of a List. The default is SortByKey.
func Sorted(by SortBy) ReadOption { return func(r *readConfig) { r.sortBy = by } }

// Within lists the keys of a range. The prefix of the List must be empty.
func Within(keys Range) ReadOption { return func(r *readConfig) { r.within = &keys } }

type watchConfig struct {
	from      uint64
	prev      bool
	keysOnly  bool
	noPuts    bool
	noDeletes bool
	stale     bool
	progress  time.Duration
	at        string
}

// WatchOption changes what Watch and WatchKey deliver.
type WatchOption func(*watchConfig)

// FromRevision begins with the changes of a revision, which may be in the future. By default, or
// with 0, a watch begins with the next change.
func FromRevision(revision uint64) WatchOption {
	return func(w *watchConfig) { w.from = revision }
}

// WatchPrev adds to each change the key as it was before.
func WatchPrev() WatchOption { return func(w *watchConfig) { w.prev = true } }

// WatchKeysOnly leaves the values out.
func WatchKeysOnly() WatchOption { return func(w *watchConfig) { w.keysOnly = true } }

// WithoutPuts leaves out the changes that put a key.
func WithoutPuts() WatchOption { return func(w *watchConfig) { w.noPuts = true } }

// WithoutDeletes leaves out the changes that delete a key.
func WithoutDeletes() WatchOption { return func(w *watchConfig) { w.noDeletes = true } }

// Progress delivers empty Changes after about d without a change, so that the receiver knows how
// far the watch has come. d is at least 100 ms.
func Progress(d time.Duration) WatchOption { return func(w *watchConfig) { w.progress = d } }

// WatchStale begins after the changes that the member has applied, without a round to the others. It works
// without a leader. With FromRevision it has no effect.
func WatchStale() WatchOption { return func(w *watchConfig) { w.stale = true } }

// WatchAt watches at one member, by name or client address HOST:PORT. If it cannot be reached at
// first, the call fails at once; later, the watch waits for it. "" is any member.
func WatchAt(member string) WatchOption { return func(w *watchConfig) { w.at = member } }

// options returns the configuration that opts make. Without any it does not allocate.
func options[C any, O ~func(*C)](opts []O) C {
	if len(opts) == 0 {
		return *new(C)
	}
	c := new(C)
	for _, o := range opts {
		o(c)
	}
	return *c
}
