// Package testsched decides how kv's own tests run: in virtual time, or only in `make slow` or `make long`.
package testsched

import (
	"context"
	"flag"
	"net"
	"net/netip"
	"runtime"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"kv/internal/dial"
	"kv/node/playground/memnet"
)

// linger is longer than any goroutine of a stopped node or a closed client sleeps.
const linger = 5 * time.Minute

var networks sync.Map // the testing.TB of a running Virtual to its dial.Network

// Virtual runs a test in virtual time, as synctest.Test does, with a network in memory whose only host is 127.0.0.1.
// The test must make all its connections through TCP or DialOption. It fails if it leaves a goroutine behind.
func Virtual(t *testing.T, test func(t *testing.T)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		networks.Store(t, memnet.New().Host(netip.MustParseAddr("127.0.0.1")))
		t.Cleanup(func() {
			time.Sleep(linger) // the clock stops when the last clean-up returns
			networks.Delete(t)
		})
		test(t)
	})
}

// TCP listens and dials on the network of a test: the one in memory within Virtual, else that of the operating system.
// Its Network is for node.Config.
func TCP(t testing.TB) *dial.TCP {
	found, _ := networks.Load(t)
	network, _ := found.(dial.Network)
	return &dial.TCP{Network: network}
}

// DialOption makes gRPC dial on the network of a test. Outside Virtual it has no effect.
func DialOption(t testing.TB) grpc.DialOption {
	tcp := TCP(t)
	if tcp.Network == nil {
		return grpc.EmptyDialOption{}
	}
	dialer := func(ctx context.Context, address string) (net.Conn, error) { return tcp.Dial(ctx, address, 0) }
	return struct {
		grpc.DialOption
		dial.Network // with it, package client keeps its own dialer
	}{grpc.WithContextDialer(dialer), tcp.Network}
}

// SegmentBytes is a size of log files for nodes in tests. A node fills its file with zeros and reads it at each start,
// which takes less time with a small one.
const SegmentBytes = 128 << 10

// ballast counts as live data for the garbage collector. Nothing touches its pages, so it takes no memory.
var ballast []byte

// CollectLess lets about 100 MiB more garbage pile up between two collections. A TestMain calls it. Go collects when
// the heap has doubled, which with the small heap of a test is many times a second. A higher GOGC would also multiply
// the large heaps that some tests have.
func CollectLess() {
	ballast = make([]byte, 100<<20)
	runtime.KeepAlive(ballast)
}

// Overlap lets more parallel tests run at a time than there are cores, for a TestMain whose tests mostly wait in real
// time. Call it before the flags are parsed, so that -parallel overrides it.
func Overlap() { _ = flag.Set("test.parallel", strconv.Itoa(max(6, runtime.NumCPU()))) } // a test binary has the flag

// processors is more than the goroutines that tests of clusters keep busy at a time.
const processors = 16

// Spread raises GOMAXPROCS, for a process whose clusters run under load in real time. Go runs goroutines in turn, so with
// two processors a heartbeat waits behind the load at each of its steps. On a busy machine and with the race detector that
// takes seconds. With a thread for each goroutine the kernel decides, and it prefers a thread that has slept.
func Spread() { runtime.GOMAXPROCS(max(processors, runtime.GOMAXPROCS(0))) }
