package node_test

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/proto"

	"kv/node"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// The tests of this file attack a port of a node and check how much memory that takes. They measure the
// whole process, so they do not run in parallel.

// attacker sends HTTP/2 frames that gRPC's client would not send.
type attacker struct {
	t       *testing.T
	conn    net.Conn
	frames  *http2.Framer
	headers *hpack.Encoder
	block   bytes.Buffer // written by headers
	calls   uint32

	settings int  // settings frames without an acknowledgement
	closed   bool // by the node; further frames are not sent
}

func attack(t *testing.T, address string, security *tls.Config) *attacker {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	if err := conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	if security != nil {
		conn = tls.Client(conn, security)
	}
	a := &attacker{t: t, conn: conn, frames: http2.NewFramer(conn, conn)}
	a.headers = hpack.NewEncoder(&a.block)
	if _, err := io.WriteString(conn, http2.ClientPreface); err != nil {
		t.Fatal(err)
	}
	a.check(a.frames.WriteSettings())
	a.settings++
	return a
}

func (a *attacker) check(err error) {
	var broken *net.OpError
	switch {
	case err == nil:
	case errors.Is(err, io.EOF), errors.As(err, &broken) && !broken.Timeout():
		a.closed = true
	default:
		a.t.Helper()
		a.t.Fatal(err)
	}
}

// call starts a call without its request, and returns the stream ID.
func (a *attacker) call(method string, more ...hpack.HeaderField) uint32 {
	a.t.Helper()
	a.block.Reset()
	for _, f := range append([]hpack.HeaderField{
		{Name: ":method", Value: "POST"}, {Name: ":scheme", Value: "http"}, {Name: ":path", Value: method},
		{Name: ":authority", Value: "kv"}, {Name: "content-type", Value: "application/grpc"}, {Name: "te", Value: "trailers"},
	}, more...) {
		a.check(a.headers.WriteField(f))
	}
	id := 2*a.calls + 1
	a.calls++
	a.check(a.frames.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: a.block.Bytes(), EndHeaders: true}))
	return id
}

// settle waits until the port has read all frames. It uses settings frames, since gRPC closes a
// connection with many pings.
func (a *attacker) settle() {
	a.t.Helper()
	a.check(a.frames.WriteSettings())
	for a.settings++; a.settings > 0 && !a.closed; {
		f, err := a.frames.ReadFrame()
		a.check(err)
		if s, ok := f.(*http2.SettingsFrame); ok && s.IsAck() {
			a.settings--
		}
	}
}

// heap returns the bytes that the process uses.
func heap() int64 {
	for range 3 { // sync.Pool keeps what it has for two collections
		runtime.GC()
	}
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc + m.StackInuse)
}

// onBothPorts runs a test against each port of a secured node. The attacker has a valid certificate.
func onBothPorts(t *testing.T, do func(t *testing.T, n *node.Node, address string)) {
	n := openSecured(testContext(t), t, nil)
	t.Run("clients", func(t *testing.T) { do(t, n, n.KVAddress()) })
	t.Run("members", func(t *testing.T) { do(t, n, n.RaftAddress()) })
}

// skipInShort leaves out a test whose many requests take the race detector a minute.
func skipInShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("it takes long with -short -race")
	}
}

// HPACK refers to a header of 4 KB by a single byte.
func TestMemoryOfCompressedHeaders(t *testing.T) {
	testsched.Slow(t)
	skipInShort(t)
	onBothPorts(t, func(t *testing.T, n *node.Node, address string) {
		before := heap()
		a := attack(t, address, tlsOf(t, n))
		large := hpack.HeaderField{Name: "x-bin", Value: strings.Repeat("A", 4000)}
		bomb := make([]hpack.HeaderField, 4000)
		for i := range bomb {
			bomb[i] = large
		}
		for range 40 {
			a.call("/kv.v1.KV/Get", bomb...)
		}
		a.settle()
		if grown := heap() - before; grown > 16<<20 {
			t.Errorf("40 calls with 8 KB of headers each take %d MiB", grown>>20)
		}
	})
}

// request sends a message and ends the stream.
func (a *attacker) request(id uint32, m proto.Message) {
	a.t.Helper()
	data, err := proto.Marshal(m)
	a.check(err)
	a.check(a.frames.WriteData(id, true, append(prefix(len(data)), data...)))
}

// prefix begins a message of n bytes.
func prefix(n int) []byte { return binary.BigEndian.AppendUint32([]byte{0}, uint32(n)) }

// limit is the memory that a port may use for its callers, with some reserve.
const limit = 600 << 20

// A request counts from its first byte.
func TestMemoryOfUnfinishedRequests(t *testing.T) {
	testsched.Long(t)
	onBothPorts(t, func(t *testing.T, n *node.Node, address string) {
		before, highest := heap(), int64(0)
		a := attack(t, address, tlsOf(t, n))
		part := make([]byte, 16<<10)
		for i := 0; i < 1500 && !a.closed; i++ {
			put := a.call(kvv1.KV_Put_FullMethodName)
			a.check(a.frames.WriteData(put, false, prefix(5<<20)))
			for n := range 60 { // just below the window of a stream
				a.check(a.frames.WriteData(put, false, part))
				if n%30 == 0 {
					a.settle() // opens the window of the connection
				}
			}
			if i%100 == 0 {
				highest = max(highest, heap()-before)
			}
		}
		if highest > limit {
			t.Errorf("unfinished requests take %d MiB", highest>>20)
		}
	})
}

// A watch keeps a message that its client does not read.
func TestMemoryOfUnreadWatches(t *testing.T) {
	testsched.Slow(t)
	skipInShort(t)
	connections := testsched.Size[int64](t, 1, 3)
	watches := 3000 * connections
	ctx := testContext(t)
	n := openSecured(ctx, t, nil)
	for i := range 250 {
		put(ctx, t, n, fmt.Sprint("k", i), strings.Repeat("x", 100<<10))
	}
	before := heap()
	for range connections {
		a := attack(t, n.KVAddress(), tlsOf(t, n))
		for range 3000 {
			a.request(a.call(kvv1.KV_Watch_FullMethodName), &kvv1.WatchRequest{StartRevision: 1})
		}
		a.settle()
	}
	await(ctx, t, "the watches", func() bool {
		status, err := api(t, n).Status(ctx, &kvv1.StatusRequest{})
		return err == nil && int64(status.GetWatches()) == watches
	})
	if grown := heap() - before; grown > limit*connections/3 {
		t.Errorf("%d unread watches take %d MiB", watches, grown>>20)
	}
}

// The limits allow 16,384 watches and 1000 connections.
func TestManyClients(t *testing.T) {
	testsched.Long(t)
	ctx := testContext(t)
	n := openNode(ctx, t, nil)
	kv := func() kvv1.KVClient {
		conn, err := grpc.NewClient("passthrough:///"+n.KVAddress(), grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		return kvv1.NewKVClient(conn)
	}
	var watches []grpc.ServerStreamingClient[kvv1.WatchResponse]
	for range 4 {
		c := kv()
		for range 4096 {
			w, err := c.Watch(ctx, &kvv1.WatchRequest{Key: []byte("k")})
			if err != nil {
				t.Fatal(err)
			}
			watches = append(watches, w)
		}
	}
	for _, w := range watches { // the first message says that the watch has begun
		if _, err := w.Recv(); err != nil {
			t.Fatal(err)
		}
	}
	for range 1000 {
		if _, err := kv().Get(ctx, &kvv1.GetRequest{Key: []byte("k")}); err != nil {
			t.Fatal(err)
		}
	}
	put(ctx, t, n, "k", "v")
	for _, w := range watches {
		if m, err := w.Recv(); err != nil || len(m.GetChanges()) != 1 {
			t.Fatalf("received %v, %v", m, err)
		}
	}
}

// TestOpenConnections is the attacker's process: it opens connections to the addresses on its input.
func TestOpenConnections(t *testing.T) {
	if os.Getenv("KV_TEST_ATTACKER") == "" {
		t.Skip("runs in a process of its own")
	}
	for addresses := bufio.NewScanner(os.Stdin); addresses.Scan(); {
		for range 750 { // the hard limit of a process may be 1,024 files
			attack(t, addresses.Text(), nil)
		}
		fmt.Println("open")
	}
}
