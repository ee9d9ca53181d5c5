//go:build unix

package node_test

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"kv/node"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// The log needs a file descriptor for each new segment.
func TestIdleConnectionsLeaveFileDescriptors(t *testing.T) {
	testsched.Slow(t)
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil {
		t.Fatal(err)
	}
	defer syscall.Setrlimit(syscall.RLIMIT_NOFILE, &files)
	few := files
	few.Cur = 1024
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &few); err != nil {
		t.Fatal(err)
	}
	ctx := testContext(t)
	n := openNode(ctx, t, func(cfg *node.Config) { cfg.SegmentBytes = 1 << 20 })
	for range 2 { // each port gets more connections than the node may open files
		openIdleConnections(t, n.KVAddress())
		openIdleConnections(t, n.RaftAddress())
	}
	await(ctx, t, "a connection in place of the idle one", func() bool {
		_, err := api(t, n).Get(ctx, &kvv1.GetRequest{Key: []byte("k")})
		return err == nil
	})
	for i := range 50 { // several segments
		put(ctx, t, n, fmt.Sprint("k", i), strings.Repeat("x", 500<<10))
	}
	a := attack(t, n.KVAddress(), tlsOf(t, n))
	if a.settle(); a.closed {
		t.Error("the node refuses a new client")
	}
}

// openIdleConnections runs TestOpenConnections until the test ends. The connections belong to another process, as each
// has a descriptor there, too.
func openIdleConnections(t *testing.T, address string) {
	t.Helper()
	attacker := exec.Command(os.Args[0], "-test.run=^TestOpenConnections$")
	attacker.Env = append(os.Environ(), "KV_TEST_ATTACKER=1")
	in, err := attacker.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := attacker.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := attacker.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		in.Close()
		_ = attacker.Wait()
	})
	fmt.Fprintln(in, address)
	answers := bufio.NewScanner(out)
	if !answers.Scan() || answers.Text() != "open" {
		t.Fatalf("the attacker says %q", answers.Text())
	}
}
