package node

// defaultHistoryBytes returns the size of the history that nobody has chosen: 256 MiB, or an eighth of a small memory.
func defaultHistoryBytes(memory uint64) uint64 {
	const most = 256 << 20
	return min(firstOf(memory/8, most), most)
}

// neededMemory is the sizing rule of the manual. While a snapshot is written, it keeps the data and the history of its
// moment, and writes may replace all of them.
func neededMemory(quota, history uint64) uint64 {
	const most = 1 << 60 // no overflow
	return 2*(min(quota, most)+min(history, most)) + 100<<20
}

// watchMemory warns, at the start and when the limits of the cluster change, if a full store would not fit into
// Config.MemoryBytes.
func (m *member) watchMemory() {
	for warned := uint64(0); m.cfg.MemoryBytes > 0; {
		known := m.given.quota > 0 || m.machine.Stats().Quota > 0 // or the log is not applied yet
		needed := neededMemory(m.quota(), m.historyLimits().Bytes)
		if known && needed > m.cfg.MemoryBytes && needed != warned {
			warned = needed
			m.cfg.Logger.Warn("the node may run out of memory before the data reaches the quota: give it more memory, or lower -quota-bytes",
				"quota", size(int64(m.quota())), "needed-mib", needed>>20, "available-mib", m.cfg.MemoryBytes>>20)
		}
		if !sleep(m.ctx, m.cfg.HeartbeatTimeout/4) {
			return
		}
	}
}
