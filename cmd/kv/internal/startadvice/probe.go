package startadvice

import (
	"context"
	"errors"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"kv/client"
	"kv/internal/dial"
	"kv/node"
)

// This file finds out whether kv listens at a port of this machine. It sends no credentials.

// probeWait is how long a program that accepts a connection may take to answer.
const probeWait = 700 * time.Millisecond

// occupant is what answers at a port.
type occupant int

const (
	notKV occupant = iota // nothing, or another program
	realNode
	playgroundNode
)

// occupants asks all ports at the same time, and returns the occupant of each.
func occupants(tcp *dial.TCP, ports []int) []occupant {
	ctx, cancel := context.WithTimeout(context.Background(), probeWait)
	defer cancel()
	found := make([]occupant, len(ports))
	var probes sync.WaitGroup
	for i, port := range ports {
		probes.Go(func() { found[i] = occupantOf(ctx, tcp, net.JoinHostPort(node.DefaultHost, strconv.Itoa(port))) })
	}
	probes.Wait()
	return found
}

func occupantOf(ctx context.Context, tcp *dial.TCP, address string) occupant {
	dialer := &dial.Dialer{TCP: tcp}
	c, err := client.Dial([]string{address}, client.WithDialOptions(dialer.Options()...))
	if err != nil {
		return notKV
	}
	defer c.Close()
	status, err := c.Status(ctx, address) // with an address, it fails at once if nothing listens there
	// Another server of gRPC causes the standard text of ErrNotKV. A Raft port sends a text of its own.
	isRaftPort := errors.Is(err, client.ErrNotKV) && !strings.Contains(err.Error(), client.ErrNotKV.Text)
	switch {
	case status.ClusterName == playgroundCluster:
		return playgroundNode
	case err == nil, isRaftPort, dialer.MetSecuredNode():
		return realNode
	default:
		return notKV
	}
}
