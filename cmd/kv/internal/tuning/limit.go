package tuning

import (
	"io/fs"
	"log/slog"
	"math/bits"
	"os"
	"path"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
)

// MemoryLimit is how much memory the process may use, and what says so.
type MemoryLimit struct {
	Bytes  uint64 // 0 if it is unknown
	source string
}

func (l MemoryLimit) lower(other MemoryLimit) MemoryLimit {
	if l.Bytes == 0 || other.Bytes != 0 && other.Bytes < l.Bytes {
		return other
	}
	return l
}

// SetMemoryLimit makes the garbage collector keep the process within the memory of its cgroup or machine, unless
// GOMEMLIMIT is set. It returns the memory that the node can count on.
func SetMemoryLimit() MemoryLimit {
	// A fifth is left for the program's code, the kernel's buffers, and what is allocated during a collection.
	limit := MemoryLimit{machineMemory(), "the machine"}.lower(cgroupLimit(os.DirFS("/")))
	limit = limit.lower(addressLimit(bits.UintSize))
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

// cgroupLimit returns the lowest memory limit of the process's cgroups, v1 or v2, and of those above them. See
// cgroups(7), and proc_pid_mountinfo(5).
func cgroupLimit(root fs.FS) (limit MemoryLimit) {
	groups, _ := fs.ReadFile(root, "proc/self/cgroup")
	mounts, _ := fs.ReadFile(root, "proc/self/mountinfo")
	for line := range strings.Lines(string(groups)) {
		fields := strings.SplitN(strings.TrimSuffix(line, "\n"), ":", 3) // ID, controllers, path
		if len(fields) != 3 {
			continue
		}
		kind, files := "cgroup2", []string{"memory.max", "memory.high"}
		if hasMemory(fields[1]) {
			kind, files = "cgroup", []string{"memory.limit_in_bytes"}
		} else if fields[1] != "" {
			continue
		}
		for _, dir := range cgroupDirs(string(mounts), kind, fields[2]) {
			for _, name := range files {
				file := path.Join("/", dir, name)
				text, _ := fs.ReadFile(root, file[1:])
				// No limit is "max" in v2, and a number near 2^63 in v1.
				if bytes, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 62); err == nil {
					limit = limit.lower(MemoryLimit{bytes, file})
				}
			}
		}
	}
	return limit
}

func hasMemory(list string) bool { return slices.Contains(strings.Split(list, ","), "memory") }

// cgroupDirs returns the directories of a cgroup and of those above it, in the file systems of a kind.
func cgroupDirs(mountinfo, kind, group string) (dirs []string) {
	unescape := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`).Replace
	for line := range strings.Lines(mountinfo) {
		before, after, _ := strings.Cut(line, " - ")
		mount, system := strings.Fields(before), strings.Fields(after) // ID, parent, device, root, mount point; type, source, options
		if len(mount) < 5 || len(system) < 3 || system[0] != kind || kind == "cgroup" && !hasMemory(system[2]) {
			continue
		}
		// A container may see only its own part of the hierarchy.
		below, ok := strings.CutPrefix(group+"/", strings.TrimSuffix(unescape(mount[3]), "/")+"/")
		if !ok {
			continue
		}
		dir := unescape(mount[4])
		for name := range strings.SplitSeq(below, "/") { // ends with ""
			dirs, dir = append(dirs, dir), path.Join(dir, name)
		}
	}
	return dirs
}
