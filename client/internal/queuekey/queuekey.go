// Package queuekey tells the keys of locks and elections from other data.
package queuekey

import (
	"fmt"
	"strconv"
	"strings"
)

// Kind says what is known about the lease of a key.
type Kind uint8

// The kinds of leases.
const (
	// Unrecorded: the key was written before cluster version 6.
	Unrecorded Kind = iota
	// Granted: a client has granted the lease.
	Granted
	// Ephemeral: a put with a TTL has made the lease.
	Ephemeral
)

// countedLeases is above the IDs that kv counts up from 1. Those of etcd's clients are usually higher, because they are
// random or contain a timestamp.
const countedLeases = 1 << 32

// New returns the key with which a session waits in a queue. The session gives each of its keys another number.
func New(queue string, lease, number uint64) string {
	return fmt.Sprintf("%s/%d-%d", queue, lease, number)
}

// Parse reports whether a key holds or waits for a lock or an election, and returns the name of that queue.
//
// Such a key is attached to a lease, and is named after that lease. kv's client writes QUEUE/LEASE-NUMBER. etcd's
// clients write QUEUE/LEASE in hexadecimal, without a value for a lock, and with a value for an election.
//
// A key that was put with a TTL is never in a queue. Otherwise `put jobs/1 x -ttl 1h`, which gets the lease 1 in a new
// cluster, would hold the lock jobs. If the kind of its lease is not recorded, such a key is recognized by its value.
func Parse(key string, value []byte, lease uint64, kind Kind) (queue string, ok bool) {
	queue, last, hasSlash := strings.CutLast(key, "/")
	if !hasSlash || lease == 0 || kind == Ephemeral {
		return "", false
	}
	looksEphemeral := kind == Unrecorded && len(value) > 0 && lease < countedLeases
	if last == strconv.FormatInt(int64(lease), 16) && !looksEphemeral {
		return queue, true
	}
	_, digits, _ := strings.Cut(last, "-")
	number, err := strconv.ParseUint(digits, 10, 64)
	if err != nil || key != New(queue, lease, number) {
		return "", false
	}
	return queue, true
}
