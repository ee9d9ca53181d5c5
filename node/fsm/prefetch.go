package fsm

import (
	"runtime"

	kvv1 "kv/proto/kv/v1"
)

// prefetch brings into the processor's cache the versions that the puts of an entry will replace. It changes nothing.
//
// A put waits for the memory of its key for about a third of its time. In these two short loops, the processor waits
// for many keys at the same time.
func (s *state) prefetch(commands []*kvv1.Command) {
	replaced := make([]*Item, len(commands))
	for i, c := range commands {
		if put := c.GetPut(); put != nil {
			replaced[i] = s.table.newest(put.Key)
		}
	}
	var size uint64
	for _, it := range replaced {
		if it != nil {
			size += it.Size()
		}
	}
	runtime.KeepAlive(size) // or the compiler would remove the second loop
}
