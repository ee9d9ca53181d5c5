package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"kv/client"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/print"
)

// `make large-changes` runs this file at its full size.

// keysInOneTransaction is the largest change that is atomic.
const keysInOneTransaction = 10_000

// writeDeploy writes a file for import, in which n keys have the same value.
func writeDeploy(t testing.TB, n int, value string) (file string) {
	text := []byte("key,value\n")
	for i := range n {
		text = fmt.Appendf(text, "%06d,%s\n", i, value)
	}
	file = filepath.Join(t.TempDir(), "deploy.csv")
	must(t, os.WriteFile(file, text, 0o600))
	return file
}

// countValues lists the prefix app/, and returns how many keys have each value.
func countValues(ctx context.Context, c *client.Client) (map[string]int, error) {
	list, err := c.List(ctx, "app/")
	if err != nil {
		return nil, err
	}
	counts := make(map[string]int)
	for kv, err := range list.All() {
		if err != nil {
			return nil, err
		}
		counts[string(kv.Value)]++
	}
	return counts, nil
}

// In each round, one import replaces all values, and the leader is killed. The rounds differ in the moment of the kill.
func TestNoReaderSeesAPartOfAChange(t *testing.T) {
	testsched.Slow(t)
	rounds := testsched.Size(t, 1, 20)
	t.Parallel()
	all := newTrio(t)
	reader := connect(t, all...)
	env := []string{"KV_ADDR=" + strings.Join(reader.Addresses(), ",")}
	deploy := func(value string) (wait func() result) {
		file := writeDeploy(t, keysInOneTransaction, value)
		return launch(t, kvCommand(t, env, "import", file, "app/", "-timeout", mostWait.String()))
	}
	began := time.Now()
	deploy("first")().expect(t, print.ExitOK)
	usualTime := time.Since(began)

	ctx, stop := context.WithCancel(t.Context())
	var reading sync.WaitGroup
	defer reading.Wait()
	defer stop()
	var seenValues sync.Map
	reading.Go(func() {
		for ctx.Err() == nil {
			counts, _ := countValues(ctx, reader) // a listing that fails shows nothing
			for value, n := range counts {
				if n != keysInOneTransaction {
					t.Errorf("the reader has seen these numbers of values: %v", counts)
				}
				seenValues.Store(value, true)
			}
		}
	})

	for round := range rounds {
		leader, value := waitLeader(t, all...), fmt.Sprint("round ", round)
		wait := deploy(value)
		time.Sleep(usualTime * time.Duration(round+1) / time.Duration(rounds+1))
		leader.kill(t)
		if r := wait(); r.code != print.ExitOK { // the kill may break its listing of the present keys
			t.Logf("exit code %d: %s", r.code, r.err)
			deploy(value)().expect(t, print.ExitOK)
		}
		waitFor(t, "the reader to see "+value, func() (bool, any) {
			_, seen := seenValues.Load(value)
			return seen, "it has not"
		})
		leader.start(t, nil)
		waitVoters(t, reader, len(all))
	}
}

// BenchmarkPutsBesideALargeChange puts one key after the other on three processes, while imports replace 10,000 keys.
// The aim is that no put takes more than 100 ms.
func BenchmarkPutsBesideALargeChange(b *testing.B) {
	c := connect(b, newTrio(b)...)
	env := []string{"KV_ADDR=" + strings.Join(c.Addresses(), ",")}
	var longest time.Duration
	for round := 0; b.Loop(); round++ {
		file := writeDeploy(b, keysInOneTransaction, fmt.Sprintf("%080d", round))
		wait, ended := launch(b, kvCommand(b, env, "import", file, "app/")), make(chan result, 1)
		go func() { ended <- wait() }()
		for len(ended) == 0 {
			began := time.Now()
			put(b, c, "other", "")
			longest = max(longest, time.Since(began))
		}
		(<-ended).expect(b, print.ExitOK)
	}
	b.ReportMetric(longest.Seconds()*1000, "longest-put-ms")
}

// barrier is a proxy for a node. While it is armed, it loses what clients send as soon as the node has a certain key.
// So a test can kill a client halfway through its work, however slowly the test itself runs.
type barrier struct {
	address           string
	node              string
	hasKey            func() bool
	isArmed, isClosed atomic.Bool
}

func newBarrier(t *testing.T, node *member, key string) *barrier {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { listener.Close() })
	direct := dialGRPC(t, node)
	b := &barrier{address: listener.Addr().String(), node: node.address(), hasKey: func() bool {
		r, _ := kvv1.NewKVClient(direct).Get(t.Context(), &kvv1.GetRequest{Key: []byte(key)})
		return r.GetKv() != nil
	}}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go b.serve(conn)
		}
	}()
	return b
}

func (b *barrier) serve(client net.Conn) {
	defer client.Close()
	server, err := net.Dial("tcp", b.node)
	if err != nil {
		return
	}
	defer server.Close()
	go io.Copy(client, server)
	buffer := make([]byte, 256<<10)
	for {
		n, err := client.Read(buffer)
		if err != nil {
			return
		}
		if b.isArmed.Load() && b.hasKey() {
			b.isClosed.Store(true)
			io.Copy(io.Discard, client)
			return
		}
		server.Write(buffer[:n])
	}
}

// The revert pushes its own source out of the history, so the same line could not run again.
func TestPrintedLineFinishesAKilledRevert(t *testing.T) {
	testsched.Slow(t)
	keys := testsched.Size(t, 3_000, 200_000)
	t.Parallel()
	n1 := newMember(t, "n1")
	proxy := newBarrier(t, n1, fmt.Sprintf("app/%06d", keys/3))
	flags := append(n1.flags(), "-bootstrap", "-advertise", proxy.address)
	if keys < keysInOneTransaction { // the sample has limits of its own scale
		flags = append(flags, "-max-txn-ops", "100", "-history-revisions", "1000")
	}
	n1.start(t, nil, flags...)
	n1.ready(t)
	temp, value := t.TempDir(), strings.Repeat("v", 200)
	env := []string{"KV_ADDR=" + proxy.address, "TMPDIR=" + temp, "TMP=" + temp}
	patient := func(args ...string) *exec.Cmd {
		return kvCommand(t, env, append(args, "-timeout", mostWait.String())...)
	}
	finish(t, patient("import", writeDeploy(t, keys, value), "app/")).expect(t, print.ExitOK)
	good := finish(t, patient("put", "deployed", "")) // a large import prints no revision
	finish(t, patient("delete", "app/", "-prefix", "-y")).expect(t, print.ExitOK)

	proxy.isArmed.Store(true)
	revert := startCommand(t, patient("revert", "app/", strings.TrimSpace(good.out), "-prefix", "-y"))
	revert.waitWritten(t, "finishes it")
	waitFor(t, "the revert to be stuck", func() (bool, any) { return proxy.isClosed.Load(), revert.text() })
	revert.kill(t)
	proxy.isArmed.Store(false)
	c := connect(t, n1)
	counts, err := countValues(t.Context(), c)
	if err != nil || counts[value] == 0 || counts[value] == keys {
		t.Fatalf("after the kill, %d of %d keys are back: %v", counts[value], keys, err)
	}
	t.Logf("the revert was killed after %d keys", counts[value])
	revision := strings.TrimSpace(finish(t, patient("put", "other", "")).out)
	finish(t, patient("compact", revision, "-y")).expect(t, print.ExitOK)

	printed := regexp.MustCompile("`kv -timeout [^ ]+ ([^`]+)` finishes it").FindStringSubmatch(revert.text())
	if printed == nil {
		t.Fatalf("the revert has printed:\n%s", revert.text())
	}
	finish(t, patient("repl", "-c", printed[1])).expect(t, print.ExitOK)
	counts, err = countValues(t.Context(), c)
	if err != nil || len(counts) != 1 || counts[value] != keys {
		t.Errorf("after %s, %d of %d keys are back: %v", printed[0], counts[value], keys, err)
	}
}

func dialGRPC(t testing.TB, m *member) *grpc.ClientConn {
	conn, err := grpc.NewClient("passthrough:///"+m.address(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	return conn
}
