package playground

import (
	"cmp"
	"fmt"
	"net"
	"runtime"
	"slices"
	"strconv"

	netdial "kv/internal/dial" // the tests have a function named dial
	"kv/node"
)

// reservation reserves a port for a node, even while the node does not run. On Linux a bound socket
// keeps the kernel from using the port for outgoing connections. It does not keep other playgrounds away,
// so the reservation also binds the UDP port of the same number, which only one process can do.
type reservation struct {
	port   int
	unbind func()
	udp    net.PacketConn
}

// reserve reserves a port of the loopback address, 0 for any free one.
func reserve(port int) (*reservation, error) {
	port, unbind, err := bindPort(port)
	if err != nil {
		return nil, err
	}
	udp, err := net.ListenPacket("udp4", net.JoinHostPort(node.DefaultHost, strconv.Itoa(port)))
	if err != nil {
		unbind()
		return nil, err
	}
	return &reservation{port, unbind, udp}, nil
}

func (r *reservation) release() {
	r.unbind()
	_ = r.udp.Close()
}

// listen listens on the port.
func (r *reservation) listen() (net.Listener, error) {
	return new(netdial.TCP).Listen(net.JoinHostPort(node.DefaultHost, strconv.Itoa(r.port)))
}

// bindPorts listens on the two ports of a new node. They are those that a wiped node had before, so that
// clients find it; else those that belong to its name, if they are free; else any. They stay reserved
// until freePorts.
func (c *Cluster) bindPorts(s *slot, cfg *node.Config) (err error) {
	reserved := s.reserved
	bind := func(nth, port int) (net.Listener, error) {
		switch {
		case cfg.Network != nil:
			return listenOn(cfg.Network.Listen, []string{s.kvAddr, s.raftAddr}[nth], port)
		case len(reserved) > nth:
			return reserved[nth].listen()
		default:
			return c.bind(s, port)
		}
	}
	i := slices.Index(allNames, s.name)
	if cfg.KVListener, err = bind(0, FirstKVPort+i); err != nil {
		return err
	}
	if cfg.RaftListener, err = bind(1, FirstRaftPort+i); err != nil {
		cfg.KVListener.Close()
	}
	return err
}

// listenOn listens on a test's network: at the address that the node had before, or else on a port, or on any if that
// is taken. No other program uses that network, so nothing is reserved.
func listenOn(listen func(address string) (net.Listener, error), before string, port int) (net.Listener, error) {
	if l, err := listen(cmp.Or(before, net.JoinHostPort(node.DefaultHost, strconv.Itoa(port)))); err == nil {
		return l, nil
	}
	return listen(net.JoinHostPort(node.DefaultHost, "0"))
}

func (c *Cluster) bind(s *slot, port int) (net.Listener, error) {
	if !c.cfg.FreePorts {
		if l, err := s.listen(port); err == nil {
			return l, nil
		}
	}
	var err error
	for range portAttempts() {
		var l net.Listener
		if l, err = s.listen(0); err == nil {
			return l, nil
		}
	}
	return nil, fmt.Errorf("find a free port: %w", err)
}

// portAttempts returns how many free TCP ports are tried, because the UDP port of the same number may be taken. Windows
// hands out TCP ports in sequence, and Hyper-V, which WSL and Docker use, reserves hundreds of UDP ports in a row.
func portAttempts() int {
	if runtime.GOOS == "windows" {
		return 2000
	}
	return 10
}

// listen reserves a port and listens on it.
func (s *slot) listen(port int) (net.Listener, error) {
	r, err := reserve(port)
	if err != nil {
		return nil, err
	}
	l, err := r.listen()
	if err != nil {
		r.release()
		return nil, err
	}
	s.reserved = append(s.reserved, r)
	return l, nil
}

// freePorts ends the reservation of the ports.
func (s *slot) freePorts() {
	for _, r := range s.reserved {
		r.release()
	}
	s.reserved = nil
}
