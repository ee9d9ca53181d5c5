package node

import (
	"crypto/tls"
	"fmt"
	"net"
	"strconv"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"kv/internal/dial"
	"kv/node/auth"
	"kv/node/transport"
	"kv/proto/kverr"
)

// wrongPort returns the answer to a client that calls the Raft port.
func (c Config) wrongPort() error {
	_, raft, _ := net.SplitHostPort(c.AdvertiseRaft)
	_, clients, _ := net.SplitHostPort(c.Advertise)
	return kverr.ErrNotKV.Withf("%s is the Raft port; clients use %s", raft, clients)
}

// portRefusal is auth.Config.PortRefusal.
func (n *Node) portRefusal(raftPort bool) dial.Refusal {
	if !raftPort {
		return dial.Refusal{NoCluster: !n.cfg.Bootstrap && n.identity().ClusterID == ""}
	}
	_, clients, _ := net.SplitHostPort(n.cfg.Advertise)
	port, _ := strconv.ParseUint(clients, 10, 16) // it was validated
	return dial.Refusal{ClientPort: uint16(port)}
}

// wait answers at the Raft port of a node without a cluster, until n.stopRefusing is called. A client that has the wrong
// port would otherwise get no answer at all, and a node with Peers must know whether a cluster calls it. n.joining is held.
func (n *Node) wait() {
	called := func(string) {}
	if n.seeker != nil {
		called = n.seeker.Contacted
	}
	refuse := grpc.UnknownServiceHandler(func(_ any, call grpc.ServerStream) error {
		if cluster := metadata.ValueFromIncomingContext(call.Context(), "kv-cluster"); len(cluster) > 0 {
			called(fmt.Sprintf("%.64s", cluster[0]))
		}
		return kverr.ToStatus(n.cfg.wrongPort())
	})
	if n.guard != nil {
		refuse = grpc.Creds(refusedHandshake{insecure.NewCredentials(), n.portRefusal(true), called})
	}
	n.stopRefusing = refuseCalls(n.plainRaft, refuse)
}

// refusedHandshake ends each connection to the Raft port of a secured node without a cluster.
type refusedHandshake struct {
	credentials.TransportCredentials
	refusal dial.Refusal
	called  func(cluster string)
}

// ServerHandshake implements credentials.TransportCredentials.
func (h refusedHandshake) ServerHandshake(c net.Conn) (net.Conn, credentials.AuthInfo, error) {
	err := tls.Server(c, &tls.Config{GetConfigForClient: func(info *tls.ClientHelloInfo) (*tls.Config, error) {
		cluster, _ := transport.HelloAddressee(info)
		h.called(cluster)
		if dial.WantsClientPort(info) {
			return nil, auth.Refuse(c, h.refusal, kverr.ErrWaiting)
		}
		return nil, kverr.ErrWaiting
	}}).Handshake()
	auth.RefusePlainText(err, h.refusal)
	return nil, nil, err
}

// refuseCalls answers all calls at a listener as an option says, until stop is called.
// stop leaves the listener open, and may be called again.
func refuseCalls(l net.Listener, refuse grpc.ServerOption) (stop func()) {
	tcp, ok := l.(deadlineListener)
	if !ok {
		return func() {}
	}
	server := grpc.NewServer(grpc.ConnectionTimeout(time.Second), grpc.MaxConcurrentStreams(16), refuse)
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

// deadlineListener is a listener whose Accept can be interrupted, such as net.TCPListener.
type deadlineListener interface {
	net.Listener
	SetDeadline(time.Time) error
}

// lentListener is a listener whose Close only ends the calls of Accept.
type lentListener struct{ deadlineListener }

// Close implements net.Listener.
func (l lentListener) Close() error { return l.SetDeadline(time.Now()) }
