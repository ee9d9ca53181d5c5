// Package slowlink is a TCP proxy that gives connections on one machine the delay and the bandwidth of a network.
// Benchmarks and tests put it in front of the ports of real processes.
package slowlink

import (
	"bytes"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// readBytes is the most that one read takes, and packetBytes the most on a link with a rate.
	readBytes, packetBytes = 64 << 10, 4 << 10
	// inFlight is how many reads of a connection can be on their way in one direction.
	inFlight = 4096
	// socketBytes bounds the receive buffers. With the megabytes that loopback would get, a sender on a slow link
	// would see a closed window for seconds, and take the link for dead.
	socketBytes = 128 << 10
)

// Proxy passes connections on to a target. Bytes that are on their way at the same time do not add up their delays.
type Proxy struct {
	listener net.Listener
	target   string
	delay    time.Duration // in each direction
	rate     atomic.Int64  // bytes a second
	in, out  queue         // to the target, and from it
}

// Listen starts a proxy at address. An answer from target takes roundTrip longer than without it, and so does
// connecting.
func Listen(address, target string, roundTrip time.Duration) (*Proxy, error) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	p := &Proxy{listener: l, target: target, delay: roundTrip / 2}
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go p.serve(conn.(*net.TCPConn))
		}
	}()
	return p, nil
}

// Addr returns the address at which the proxy listens.
func (p *Proxy) Addr() string { return p.listener.Addr().String() }

// SetRate limits each direction to a number of bytes a second, for which the connections take turns; 0 is no limit.
func (p *Proxy) SetRate(bytesPerSecond int64) { p.rate.Store(bytesPerSecond) }

// Close refuses further connections. Those that exist last until one side closes them.
func (p *Proxy) Close() error { return p.listener.Close() }

func (p *Proxy) serve(from *net.TCPConn) {
	defer from.Close()
	time.Sleep(2 * p.delay)
	conn, err := net.Dial("tcp", p.target)
	if err != nil {
		return
	}
	to := conn.(*net.TCPConn)
	defer to.Close()
	var both sync.WaitGroup
	both.Go(func() { p.carry(from, to, &p.in) })
	both.Go(func() { p.carry(to, from, &p.out) })
	both.Wait()
}

// packet is the result of one read; without data, the end of the connection.
type packet struct {
	data    []byte
	arrives time.Time
}

// carry passes on one direction of a connection until it ends.
func (p *Proxy) carry(from, to *net.TCPConn, q *queue) {
	packets := make(chan packet, inFlight)
	go p.read(from, q, packets)
	alarm := newAlarm()
	defer alarm.close()
	for packet := range packets {
		alarm.sleep(time.Until(packet.arrives))
		if packet.data == nil {
			to.CloseWrite()
		} else if _, err := to.Write(packet.data); err != nil {
			from.Close() // ends read
		}
	}
}

func (p *Proxy) read(from *net.TCPConn, q *queue, packets chan<- packet) {
	defer close(packets)
	from.SetReadBuffer(socketBytes)
	buffer := make([]byte, readBytes)
	for {
		n, err := from.Read(buffer)
		for data := buffer[:n]; len(data) > 0; {
			size, left := len(data), time.Now()
			if rate := p.rate.Load(); rate > 0 {
				size = min(size, packetBytes)
				left = q.send(time.Duration(size) * time.Second / time.Duration(rate))
			}
			packets <- packet{bytes.Clone(data[:size]), left.Add(p.delay)}
			data = data[size:]
		}
		if err != nil {
			packets <- packet{arrives: time.Now().Add(p.delay)}
			return
		}
	}
}

// queue is one direction of a link, which sends one packet at a time.
type queue struct {
	mu   sync.Mutex
	free time.Time // when the last packet will have left
}

// send queues a packet that occupies the link for d, and returns when it will have left. It waits only for the
// packet's turn, so that the caller can queue its next one before the link is idle.
func (q *queue) send(d time.Duration) (left time.Time) {
	q.mu.Lock()
	turn := time.Now()
	if q.free.After(turn) {
		turn = q.free
	}
	left = turn.Add(d)
	q.free = left
	q.mu.Unlock()
	time.Sleep(time.Until(turn))
	return left
}
