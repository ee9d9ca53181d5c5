// Package queuekey tells the keys of locks and elections from other data.
package queuekey

import (
	"fmt"
	"strconv"
	"strings"
)

// Key is what tells a key of a queue from other data.
type Key struct {
	Name  string
	Value []byte
	Lease uint64
	// HasTTL: a put has made the lease. Granted: a client has granted it. A key from before cluster version 6 has
	// neither.
	HasTTL, Granted bool
}

// countedLeases is above the IDs that kv counts up from 1. Those of etcd's clients are usually higher, because they are
// random or contain a timestamp.
const countedLeases = 1 << 32

// New returns the key with which a session waits in a queue. The session gives each of its keys another number.
func New(queue string, lease, number uint64) string {
	return fmt.Sprintf("%s/%d-%d", queue, lease, number)
}

// Queue reports whether a key holds or waits for a lock or an election, and returns the name of that queue.
//
// Such a key is attached to a lease, and is named after that lease. kv's client writes QUEUE/LEASE-NUMBER. etcd's
// clients write QUEUE/LEASE in hexadecimal, without a value for a lock, and with a value for an election.
//
// A key that was put with a TTL is never in a queue. Otherwise `put jobs/1 x -ttl 1h`, which gets the lease 1 in a new
// cluster, would hold the lock jobs. If the kind of its lease is not recorded, such a key is recognized by its value.
func (k Key) Queue() (queue string, ok bool) {
	queue, last, hasSlash := strings.CutLast(k.Name, "/")
	if !hasSlash || k.Lease == 0 || k.HasTTL {
		return "", false
	}
	mayBeData := !k.Granted && len(k.Value) > 0 && k.Lease < countedLeases
	if last == strconv.FormatInt(int64(k.Lease), 16) && !mayBeData {
		return queue, true
	}
	_, digits, _ := strings.Cut(last, "-")
	number, err := strconv.ParseUint(digits, 10, 64)
	if err != nil || k.Name != New(queue, k.Lease, number) {
		return "", false
	}
	return queue, true
}

// IsLock reports whether a backup, a copy or a revert must leave a key alone, because it is in a queue.
//
// The key of `put workers/1 busy -lease 1` looks like a candidate of an etcd client that has chosen the lease ID 1. An
// election must wait for such a key, or it could have two leaders. But a backup must not lose it, so here it is data.
func (k Key) IsLock() bool {
	k.Granted = false
	_, ok := k.Queue()
	return ok
}
