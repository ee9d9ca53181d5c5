package main

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"testing"
	"testing/fstest"

	"golang.org/x/sync/errgroup"
)

// limitMemory gives the container the files of a cgroup with a limit. The kernel does not enforce it.
func (c container) limitMemory(t testing.TB, bytes int) {
	t.Helper()
	c.addToImage(t, fstest.MapFS{
		"proc/self/cgroup":                {Data: []byte("0::/pod/kv\n")},
		"proc/self/mountinfo":             {Data: []byte("35 24 0:30 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw\n")},
		"sys/fs/cgroup/pod/memory.max":    {Data: fmt.Appendln(nil, bytes)},
		"sys/fs/cgroup/pod/kv/memory.max": {Data: []byte("max\n")},
	})
}

func TestMemoryLimit(t *testing.T) {
	t.Parallel()
	c, n1 := newContainer(t), newMember(t, "n1")
	c.limitMemory(t, 400<<20)
	c.start(t, n1, []string{"GOMEMLIMIT="}, "-bootstrap")
	n1.waitWritten(t, "available-mib=400 source=cgroup soft-limit-mib=320")
	n1.waitWritten(t, "needed-mib=4296 available-mib=400")
	n1.kill(t)

	c.start(t, n1, []string{"GOMEMLIMIT=200MiB"}, "-quota-bytes", "100MiB")
	n1.waitWritten(t, "needed-mib=362 available-mib=250")
	n1.waitWritten(t, "source=GOMEMLIMIT soft-limit-mib=200")
}

// BenchmarkMemoryLimit reports the peak memory of a node with a quota of 100 MiB and a limit of 400 MiB, while 90 MB
// are written and then overwritten four times.
func BenchmarkMemoryLimit(b *testing.B) {
	const limit, total, writers = 400 << 20, 90_000_000, 32
	for _, size := range []int{10_000, 100_000, 1_000_000} {
		b.Run(fmt.Sprint(size, "B"), func(b *testing.B) {
			peak, keys := 0, total/size
			for b.Loop() {
				c, n1 := newContainer(b), newMember(b, "n1")
				c.limitMemory(b, limit)
				c.start(b, n1, nil, "-bootstrap", "-quota-bytes", "100MiB")
				n1.ready(b)
				client := connect(b, n1)
				var g errgroup.Group
				g.SetLimit(writers)
				for i := range 5 * keys {
					g.Go(func() error {
						_, err := client.Put(b.Context(), fmt.Sprint(i%keys), make([]byte, size))
						return err
					})
				}
				must(b, g.Wait())
				peak = max(peak, n1.peakMemory(b))
				n1.kill(b)
			}
			if b.ReportMetric(float64(peak>>20), "peak-MiB"); peak > limit {
				b.Errorf("the peak is %d MiB", peak>>20)
			}
		})
	}
}

// peakMemory returns the most bytes that the process has had in memory.
func (p *process) peakMemory(t testing.TB) int {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.cmd.Process.Pid))
	must(t, err)
	kib, err := strconv.Atoi(string(regexp.MustCompile(`VmHWM:\s*(\d+)`).FindSubmatch(status)[1]))
	must(t, err)
	return kib << 10
}
