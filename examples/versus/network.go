package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"time"

	"kv/node/nodetest/slowlink"
)

// networkCommand as first argument makes this program the network between members.
const networkCommand = "network"

// network is a proxy in front of each member's port for other members. The proxies have a process of their own, where
// they do not wait behind hundreds of clients. A nil network is plain loopback.
type network struct {
	roundTrip time.Duration
	cmd       *exec.Cmd
	orders    io.WriteCloser
	answers   *bufio.Scanner
}

// order is a request to the process of a network. The answer is a line: an error, or empty.
type order struct {
	Open, Close string // the address of a proxy
	Target      string
	RoundTrip   time.Duration
	Rate        int64 // of all proxies from now on, if neither Open nor Close is set
}

func startNetwork(roundTrip time.Duration) (*network, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	n := &network{roundTrip: roundTrip, cmd: exec.Command(self, networkCommand)}
	n.cmd.Stderr = os.Stderr
	endWithParent(n.cmd)
	if n.orders, err = n.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	answers, err := n.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	n.answers = bufio.NewScanner(answers)
	return n, n.cmd.Start()
}

func (n *network) stop() {
	n.orders.Close()
	n.cmd.Wait()
}

func (n *network) send(o order) error {
	if err := json.NewEncoder(n.orders).Encode(o); err != nil || !n.answers.Scan() {
		return errors.New("the process of the network has ended")
	}
	if answer := n.answers.Text(); answer != "" {
		return errors.New(answer)
	}
	return nil
}

// throttle limits each direction of each proxy; 0 ends the limit.
func (n *network) throttle(bytesPerSecond int64) error { return n.send(order{Rate: bytesPerSecond}) }

// port is a member's port for other members.
type port struct {
	network           *network
	listen, advertise string
}

// port returns the port of a member that listens at listen. Unless n is nil, the others reach it at proxy.
func (n *network) port(listen, proxy int) port {
	if n == nil {
		proxy = listen
	}
	return port{n, loopback(listen), loopback(proxy)}
}

func (p port) open() error {
	if p.network == nil {
		return nil
	}
	return p.network.send(order{Open: p.advertise, Target: p.listen, RoundTrip: p.network.roundTrip})
}

// close refuses connections, as the machine of a killed member does.
func (p port) close() {
	if p.network != nil {
		p.network.send(order{Close: p.advertise}) // fails only if all proxies have ended
	}
}

func loopback(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }

// runNetwork carries out the orders on standard input until it ends.
func runNetwork() int {
	runtime.GOMAXPROCS(1) // further threads would spin on the cores that are measured
	proxies := map[string]*slowlink.Proxy{}
	var rate int64
	for orders := json.NewDecoder(os.Stdin); ; {
		var o order
		if orders.Decode(&o) != nil {
			return 0
		}
		switch {
		case o.Open != "":
			p, err := slowlink.Listen(o.Open, o.Target, o.RoundTrip)
			if err != nil {
				fmt.Println(err)
				continue
			}
			proxies[o.Open] = p
		case o.Close == "":
			rate = o.Rate
		case proxies[o.Close] != nil:
			proxies[o.Close].Close()
		}
		for _, p := range proxies {
			p.SetRate(rate)
		}
		fmt.Println()
	}
}
