package tuning

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"time"
)

// The Go runtime collects garbage when the heap has doubled. With little data that is every few
// milliseconds at full load, and takes a sixth of the processor time. So a small heap may hold
// some garbage, up to four times the live data. After a busy time the runtime keeps the memory of
// the heap; a node that is idle returns it to the system.
const (
	nodeGarbage, commandGarbage = 128 << 20, 16 << 20 // bytes
	defaultPercent, mostPercent = 100, 400            // GOGC
	idleEvery                   = 5 * time.Second
	idleBytes                   = 8 << 20  // allocated in idleEvery by heartbeats alone, at most
	spareBytes                  = 32 << 20 // worth a collection
)

// gcPercent returns the GOGC for a heap with that many live bytes, which may hold that many bytes of garbage.
func gcPercent(live, garbage uint64) int {
	return int(min(max(garbage*100/max(live, 1), defaultPercent), mostPercent))
}

// TuneCommand adapts the garbage collector to a single command such as `list`, until ctx ends.
func TuneCommand(ctx context.Context) { tuneCollector(ctx, commandGarbage) }

// UseOneProcessor is for a process that reads one page of keys after the other, unless GOMAXPROCS is set. With more
// processors, each message wakes a thread that finds no work, and a long list takes a seventh more processor time.
func UseOneProcessor() {
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(1)
	}
}

// TuneGC adapts the garbage collector to the size of the data, unless GOGC is set, and
// returns unused memory to the system while the process is idle, until ctx ends.
func TuneGC(ctx context.Context) {
	tuneCollector(ctx, nodeGarbage)
	tick := time.NewTicker(idleEvery)
	defer tick.Stop()
	before, freedAt := readAccount(), uint64(0)
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		now := readAccount()
		// Fragments remain after one call; another one would not free them.
		if now.idleSince(before) && now.allocated-freedAt > spareBytes {
			debug.FreeOSMemory()
			freedAt = now.allocated
		}
		before = now
	}
}

// tuneCollector sets GOGC after each collection, unless the user has set it.
func tuneCollector(ctx context.Context, garbage uint64) {
	if os.Getenv("GOGC") != "" {
		return
	}
	var ended atomic.Bool // a cleanup must not touch a context of a test in virtual time
	context.AfterFunc(ctx, func() { ended.Store(true) })
	percent := defaultPercent
	afterCollection(func() bool {
		if ended.Load() {
			debug.SetGCPercent(defaultPercent)
			return false
		}
		// Setting it stops all goroutines for a moment, so small changes are not worth it.
		if want := gcPercent(readAccount().live, garbage); want > percent*5/4 || want < percent {
			percent = want
			debug.SetGCPercent(want)
		}
		return true
	})
}

// afterCollection calls do after each collection until it returns false.
func afterCollection(do func() bool) {
	type sentinel struct{ _ *sentinel } // without a pointer it would share a block and live longer
	runtime.AddCleanup(new(sentinel), func(do func() bool) {
		if do() {
			afterCollection(do)
		}
	}, do)
}

// account is what the runtime says of its memory, in bytes.
type account struct {
	allocated uint64 // since the start
	live      uint64 // after the last collection
	resident  uint64
}

// idleSince reports whether the process was idle and holds memory that it does not use.
func (m account) idleSince(before account) bool {
	return m.allocated-before.allocated < idleBytes && m.resident > m.live+max(spareBytes, m.live/4)
}

func readAccount() account {
	s := []metrics.Sample{
		{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"},
	}
	metrics.Read(s)
	return account{allocated: s[0].Value.Uint64(), live: s[1].Value.Uint64(), resident: s[2].Value.Uint64() - s[3].Value.Uint64()}
}
