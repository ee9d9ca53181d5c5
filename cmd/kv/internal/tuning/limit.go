package tuning

import (
	"log/slog"
	"math/bits"
	"os"
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// MemoryLimit is how much memory the process may use, and what says so.
type MemoryLimit struct {
	Bytes  uint64 // 0 if it is unknown
	source string
}

func (l MemoryLimit) lower(other MemoryLimit) MemoryLimit {
	if l.Bytes == 0 || (other.Bytes != 0 && other.Bytes < l.Bytes) {
		return other
	}
	return l
}

// SetMemoryLimit makes the garbage collector keep the process within the memory of its cgroup or machine, unless
// GOMEMLIMIT is set. It returns the memory that the node can count on.
func SetMemoryLimit() MemoryLimit {
	machine, _ := memlimit.FromSystem() // both return 0 with an error, as where there is no limit
	cgroup, _ := memlimit.FromCgroup()
	limit := MemoryLimit{machine, "the machine"}.lower(MemoryLimit{cgroup, "cgroup"}).lower(addressLimit(bits.UintSize))
	// A fifth is left for the program's code, the kernel's buffers, and what is allocated during a collection.
	if os.Getenv("GOMEMLIMIT") != "" {
		return limit.lower(MemoryLimit{uint64(debug.SetMemoryLimit(-1)) / 4 * 5, "GOMEMLIMIT"})
	}
	if limit.Bytes != 0 {
		debug.SetMemoryLimit(int64(limit.Bytes / 5 * 4))
	}
	return limit
}

// addressLimit returns the memory that a process with pointers of so many bits can count on. Depending on the system,
// a 32-bit process has addresses for 2 to 4 GiB, however much memory the machine has.
func addressLimit(pointerBits int) MemoryLimit {
	if pointerBits > 32 {
		return MemoryLimit{}
	}
	return MemoryLimit{2 << 30, "the addresses of a 32-bit process"}
}

// Log logs the limit, and that of the garbage collector.
func (l MemoryLimit) Log(to *slog.Logger) {
	to.Info("memory", "available-mib", l.Bytes>>20, "source", l.source, "soft-limit-mib", debug.SetMemoryLimit(-1)>>20)
}
