package fsm

// The weights of ReplayBytes. A new key takes about three times as long as an overwrite, because it must find its place
// in the ordered index. changeWeight is below what a put of 256 bytes takes in the log, so a steady load of such puts
// causes no further snapshots.
const (
	changeWeight = 200
	newKeyWeight = 400 // in addition
)

// ReplayBytes estimates the work of applying again all entries since the last call of Snapshot, Restore or Install, as
// a size of log. It counts changes and ignores their values. So it exceeds the real size of those entries if the
// changes are small, or if one command makes many. It is no part of the replicated state.
func (m *Machine) ReplayBytes() int64 { return m.replayBytes.Load() }

// countReplay adds an entry to ReplayBytes. growth is the number of keys after the entry, less the number before it.
func (m *Machine) countReplay(changes, growth int) {
	m.replayBytes.Add(changeWeight*int64(changes) + newKeyWeight*int64(max(growth, 0)))
}
