package startadvice

import (
	"bytes"
	"context"
	"errors"
	"io"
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
	const settingsFrame = 4 // a server of gRPC begins with this type of frame, after 3 bytes for its length
	switch first := firstBytes(ctx, tcp, address); {
	case bytes.Equal(first, refusal):
		return realNode
	case first == nil, first[3] != settingsFrame:
		return notKV
	}
	dialer := &dial.Dialer{TCP: tcp}
	c, err := client.Dial([]string{address}, client.WithDialOptions(dialer.Options()...))
	if err != nil {
		return notKV
	}
	defer c.Close()
	status, err := c.Status(ctx, "")
	// Another server of gRPC causes the standard text of ErrNotKV. A Raft port sends a text of its own.
	isRaftPort := errors.Is(err, client.ErrNotKV) && !strings.Contains(err.Error(), client.ErrNotKV.Text)
	switch {
	case status.ClusterName == playgroundCluster:
		return playgroundNode
	case isRaftPort, err == nil && !c.IsEtcd(ctx):
		return realNode
	default:
		return notKV
	}
}

// refusal is how a secured node begins its answer to a client without TLS: a dial.Refusal without its fields.
var refusal = bytes.TrimRight(dial.Refusal{}.Bytes(), "\x00")

// firstBytes greets a server as a client of gRPC does. It returns as many bytes of the answer as refusal has, or nil.
func firstBytes(ctx context.Context, tcp *dial.TCP, address string) []byte {
	conn, err := tcp.Dial(ctx, address, probeWait)
	if err != nil {
		return nil
	}
	defer conn.Close()
	deadline, _ := ctx.Deadline()
	_ = conn.SetDeadline(deadline) // ReadFull has the error of a broken connection
	_, _ = io.WriteString(conn, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
	first := make([]byte, len(refusal))
	if _, err := io.ReadFull(conn, first); err != nil {
		return nil
	}
	return first
}
