package testsched

import (
	"os"
	"slices"
	"strings"
	"testing"

	"kv/node/storage/nosync"
)

// realSyncs is a variable of the environment. If it is set, SkipSyncs has no effect.
const realSyncs = "KV_TEST_REAL_SYNCS"

// SkipSyncs makes all nodes of this process leave out the system call of each sync, which takes 18 ms on a Mac.
// A TestMain calls it. The hooks of a disk still see each sync, so slow disks and power failures work as before.
//
// SkipSyncs panics outside a test binary. It has no effect in a run with -bench, or if KV_TEST_REAL_SYNCS is set.
func SkipSyncs() {
	if !testing.Testing() {
		panic("testsched.SkipSyncs is only for tests: a node that does not sync can lose confirmed writes")
	}
	if slices.ContainsFunc(os.Args, isBenchFlag) {
		os.Setenv(realSyncs, "1") // a benchmark may start the test binary again, to act as a node
	}
	nosync.Enabled.Store(os.Getenv(realSyncs) == "")
}

// isBenchFlag reports whether an argument is -test.bench. Package flag cannot tell, because a test binary that acts as
// another program never parses the flags of a test.
func isBenchFlag(arg string) bool {
	name, _, _ := strings.Cut(arg, "=")
	return name == "-test.bench" || name == "--test.bench"
}
