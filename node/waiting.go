package node

import (
	"net"
	"time"

	"google.golang.org/grpc"

	"kv/proto/kverr"
)

// wrongPort returns the answer to a client that calls the Raft port.
func (c Config) wrongPort() error {
	_, raft, _ := net.SplitHostPort(c.AdvertiseRaft)
	_, clients, _ := net.SplitHostPort(c.Advertise)
	return kverr.ErrNotKV.Withf("%s is the Raft port; clients use %s", raft, clients)
}

// wait answers at the Raft port of a node without a cluster, until n.stopRefusing is called. A client that has the wrong
// port would otherwise get no answer at all. n.joining is held.
func (n *Node) wait() {
	if n.guard == nil {
		n.stopRefusing = refuseCalls(n.plainRaft, n.cfg.wrongPort())
	}
}

// refuseCalls answers all calls at a listener with refusal, until stop is called.
// stop leaves the listener open, and may be called again.
func refuseCalls(l net.Listener, refusal error) (stop func()) {
	tcp, ok := l.(*net.TCPListener)
	if !ok {
		return func() {}
	}
	server := grpc.NewServer(grpc.ConnectionTimeout(time.Second), grpc.MaxConcurrentStreams(16),
		grpc.UnknownServiceHandler(func(any, grpc.ServerStream) error { return kverr.ToStatus(refusal) }))
	served := make(chan struct{})
	go func() {
		defer close(served)
		_ = server.Serve(lentListener{tcp}) // the member reports a listener that does not work
	}()
	return func() {
		server.Stop()
		<-served
		_ = tcp.SetDeadline(time.Time{})
	}
}

// lentListener is a listener whose Close only ends the calls of Accept.
type lentListener struct{ *net.TCPListener }

// Close implements net.Listener.
func (l lentListener) Close() error { return l.SetDeadline(time.Now()) }
