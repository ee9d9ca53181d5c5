package node

import (
	"cmp"

	"kv/internal/wait"
	"kv/node/admin"
	"kv/node/bounds"
)

// defaultHistoryBytes returns the size of the history that nobody has chosen: 256 MiB, or an eighth of a small memory.
func defaultHistoryBytes(memory uint64) uint64 {
	const most = 256 << 20
	return min(cmp.Or(memory/8, most), most)
}

// memoryNeed is the sizing rule of the manual, in bytes.
type memoryNeed struct {
	// store is what a full store needs under an ordinary load.
	store uint64
	// overload is what it needs if callers also reach all bounds on requests and responses at once.
	overload uint64
}

// neededMemory applies the sizing rule. While a snapshot is written, it keeps the data and the history of its moment,
// and writes may replace all of them.
func neededMemory(quota, history uint64, requestBytes int) memoryNeed {
	const most = 1 << 60 // no overflow
	store := 2*(min(quota, most)+min(history, most)) + 100<<20
	return memoryNeed{store: store, overload: store + bounds.Sum(requestBytes)}
}

// watchMemory reports, at the start and when the limits of the cluster change, if Config.MemoryBytes is less than the
// sizing rule asks for.
func (m *member) watchMemory() {
	var reported memoryNeed
	for m.cfg.MemoryBytes > 0 {
		known := m.given.quota > 0 || m.machine.Stats().Quota > 0 // or the log is not applied yet
		need := neededMemory(m.quota(), m.historyLimits().Bytes, m.cfg.Bounds.Bytes)
		if known && need != reported {
			reported = need
			m.reportMemory(need)
		}
		if !wait.Sleep(m.ctx, m.cfg.HeartbeatTimeout/4) {
			return
		}
	}
}

// reportMemory warns only about the store. No flag brings the bounds below 1.8 GiB, so in a small container a warning
// about them could not be heeded. They do not shrink with the memory either: that would refuse requests that fit.
func (m *member) reportMemory(need memoryNeed) {
	figures := []any{
		"quota", admin.Size(int64(m.quota())), "needed-mib", need.store >> 20, "available-mib", m.cfg.MemoryBytes >> 20,
		"needed-under-overload-mib", need.overload >> 20,
	}
	switch {
	case need.store > m.cfg.MemoryBytes:
		const advice = "give it more memory, or lower -quota-bytes"
		m.cfg.Logger.Warn("the node may run out of memory before the data reaches the quota: "+advice, figures...)
	case need.overload > m.cfg.MemoryBytes:
		m.cfg.Logger.Info("the node has enough memory for its quota, but not for the largest load that it admits", figures...)
	}
}
