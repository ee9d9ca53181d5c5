package fsm

import kvv1 "kv/proto/kv/v1"

// MaxTxnWork bounds the keys that the conditions and lists of one transaction visit, since nothing
// else is applied meanwhile. It is part of the state machine: all members must have the same. Keys
// that the transaction deletes are free, because each was once written and is deleted only once.
const MaxTxnWork = 5_000_000

// bytesPerVisit is how many bytes of a key, or of a value that is compared, count as one more visit.
const bytesPerVisit = 1024

// exhausted reports whether the transaction has done more work than it may. One that writes has no
// limit below cluster version 3.
func (t *txn) exhausted() bool {
	return t.work > MaxTxnWork && (t.state == nil || t.state.version >= kvv1.Version3)
}

// metered counts the keys of a scan as work of a transaction. The scan ends when that is exhausted.
type metered struct {
	Keys
	txn    *txn
	values bool // the values are compared
}

// Scan implements Keys.
func (m metered) Scan(r Range, reverse bool, fn func(*Item) bool) {
	m.Keys.Scan(r, reverse, func(it *Item) bool {
		bytes := len(it.Key)
		if m.values {
			bytes += len(it.Value)
		}
		m.txn.work += 1 + bytes/bytesPerVisit
		return !m.txn.exhausted() && fn(it)
	})
}

// countHidden counts what a scan or a count at a revision may pass over without finding a key. For 0
// that is the writes of the transaction so far. For an earlier revision it is the later changes, and
// the deleted keys. How many of those are still in memory differs between members, so a command
// counts the whole history, while a view counts those that it meets (viewAt).
func (t *txn) countHidden(revision uint64) {
	switch {
	case revision == 0:
		t.work += len(t.keys.written)
	case t.view != nil:
		t.work += len(from(t.view.changes, revision+1))
	case revision < t.state.revision:
		t.work += len(t.state.history.kept())
	}
}

// viewAt returns the keys of the transaction's view at a revision that can be read.
func (t *txn) viewAt(revision uint64) keysAt {
	keys := t.view.at(revision)
	keys.passOver = func() bool {
		t.work++
		return !t.exhausted()
	}
	return keys
}
