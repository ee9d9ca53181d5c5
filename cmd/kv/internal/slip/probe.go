package slip

import (
	"bytes"
	"context"
	"io"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"kv/node"
	"kv/proto/dial"
	kvv1 "kv/proto/kv/v1"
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
	if refusesPlainText(ctx, tcp, address) {
		return realNode
	}
	dialer := &dial.Dialer{TCP: tcp}
	conn, err := grpc.NewClient("passthrough:///"+address, dialer.Options()...)
	if err != nil {
		return notKV
	}
	defer conn.Close()
	answer, err := kvv1.NewClusterClient(conn).Status(ctx, new(kvv1.StatusRequest))
	switch {
	case answer.GetClusterName() == playgroundCluster:
		return playgroundNode
	case err == nil, slices.ContainsFunc(status.Convert(err).Details(), isDetailOfKV): // a Raft port sends an error
		return realNode
	default:
		return notKV
	}
}

func isDetailOfKV(detail any) bool {
	_, ok := detail.(*kvv1.ErrorDetail)
	return ok
}

// refusesPlainText reports whether a server answers with a dial.Refusal, as only a secured node does.
func refusesPlainText(ctx context.Context, tcp *dial.TCP, address string) bool {
	conn, err := tcp.Dial(ctx, address, probeWait)
	if err != nil {
		return false
	}
	defer conn.Close()
	deadline, _ := ctx.Deadline()
	_ = conn.SetDeadline(deadline)                                  // ReadFull has the error of a broken connection
	_, _ = io.WriteString(conn, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n") // each client of gRPC begins with this

	want := bytes.TrimRight(dial.Refusal{}.Bytes(), "\x00") // the part that comes before the fields
	got := make([]byte, len(want))
	_, err = io.ReadFull(conn, got)
	return err == nil && bytes.Equal(got, want)
}
