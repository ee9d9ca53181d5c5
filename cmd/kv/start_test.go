package main

import (
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
)

// Each command pays for the initialization of all packages. At 4 MB, it would also pay for a garbage collection.
func TestStartAllocatesLittle(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	const ownAllocations, allBytes = 2000, 1_500_000
	cmd := exec.Command(buildProgram(t, "kv/cmd/kv"), "version")
	cmd.Env = append(cmd.Environ(), "GODEBUG=inittrace=1")
	out, err := cmd.CombinedOutput()
	line := regexp.MustCompile(`(?m)^init (\S+) .* (\d+) bytes, (\d+) allocs$`)
	packages := line.FindAllStringSubmatch(string(out), -1)
	if err != nil || len(packages) == 0 {
		t.Fatalf("%v\n%s", err, out)
	}
	allocations, bytes := 0, 0
	for _, p := range packages {
		size, _ := strconv.Atoi(p[2])
		count, _ := strconv.Atoi(p[3])
		bytes += size
		if p[1] == "main" || strings.HasPrefix(p[1], "kv/") {
			allocations += count
		}
	}
	t.Logf("kv's packages allocate %d times, and all packages %d bytes", allocations, bytes)
	if allocations > ownAllocations || bytes > allBytes {
		t.Errorf("the limits are %d times and %d bytes; use words.Regexp or sync.OnceValue:\n%s",
			ownAllocations, allBytes, out)
	}
}
