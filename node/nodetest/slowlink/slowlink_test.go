package slowlink

import (
	"bytes"
	"io"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// echo returns a proxy in front of a server that sends back what it gets.
func echo(t *testing.T, roundTrip time.Duration) *Proxy {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go func() {
				defer conn.Close()
				io.Copy(conn, conn)
			}()
		}
	}()
	p, err := Listen("127.0.0.1:0", l.Addr().String(), roundTrip)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	return p
}

// exchange sends size bytes through the proxy, and returns how long it takes until they and the end are back.
func exchange(t *testing.T, p *Proxy, size int) time.Duration {
	began := time.Now()
	conn, err := net.Dial("tcp", p.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	sent := bytes.Repeat([]byte("0123456789"), size/10)
	go func() {
		conn.Write(sent)
		conn.(*net.TCPConn).CloseWrite()
	}()
	if got, err := io.ReadAll(conn); err != nil || !bytes.Equal(got, sent) {
		t.Fatalf("%d of %d bytes came back: %v", len(got), len(sent), err)
	}
	return time.Since(began)
}

func TestDelaysDoNotAddUp(t *testing.T) {
	t.Parallel()
	const roundTrip = 100 * time.Millisecond
	p := echo(t, roundTrip)
	p.SetRate(1 << 40) // makes 1000 packets, whose delays would be 50 s
	if d := exchange(t, p, 1000*packetBytes); d < 2*roundTrip || d > 30*time.Second {
		t.Errorf("connecting and one round trip took %s", d)
	}
}

func TestRate(t *testing.T) {
	t.Parallel()
	p := echo(t, 0)
	p.SetRate(1_000_000)
	if d := exchange(t, p, 100_000); d < 100*time.Millisecond {
		t.Errorf("100 kB at 1 MB/s took %s", d)
	}
}

func TestConnectionsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q queue
		var large sync.WaitGroup
		var last time.Time
		began := time.Now()
		large.Go(func() {
			for range 100 {
				last = q.send(time.Second)
			}
		})
		synctest.Wait()
		if d := q.send(time.Second).Sub(began); d != 3*time.Second {
			t.Errorf("a single packet left after %s", d)
		}
		large.Wait()
		if d := last.Sub(began); d != 101*time.Second {
			t.Errorf("101 packets left after %s", d)
		}
	})
}
