// Package queuekey tells the keys of locks and elections from other data.
package queuekey

import (
	"fmt"
	"strconv"
	"strings"
)

// minEtcdLease separates the IDs that kv counts up from 1 from those that etcd's clients get. Theirs are random or
// contain a timestamp, on kv and on etcd.
const minEtcdLease = 1 << 32

// New returns the key with which a session waits in a queue. The session gives each of its keys another number.
func New(queue string, lease, number uint64) string {
	return fmt.Sprintf("%s/%d-%d", queue, lease, number)
}

// Parse reports whether a key holds or waits for a lock or an election, and returns the name of that queue.
//
// Such a key is attached to a lease, and is named after that lease. kv's client writes QUEUE/LEASE-NUMBER. etcd's
// clients write QUEUE/LEASE in hexadecimal, without a value for a lock, and with a value for an election.
//
// A key with a value needs a lease of etcd's clients. Otherwise `put jobs/1 x -ttl 1h`, which gets the lease 1 in a new
// cluster, would hold the lock jobs.
func Parse(key string, value []byte, lease uint64) (queue string, ok bool) {
	queue, last, hasSlash := strings.CutLast(key, "/")
	if !hasSlash || lease == 0 {
		return "", false
	}
	if last == strconv.FormatInt(int64(lease), 16) && (len(value) == 0 || lease >= minEtcdLease) {
		return queue, true
	}
	_, digits, _ := strings.Cut(last, "-")
	number, err := strconv.ParseUint(digits, 10, 64)
	if err != nil || key != New(queue, lease, number) {
		return "", false
	}
	return queue, true
}
