package join

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"time"

	"kv/internal/dial"
	"kv/internal/pki"
	"kv/internal/words"
	"kv/node/members"
	"kv/node/portcheck"
	"kv/node/transport"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// A leader with -host 0.0.0.0 and without -advertise tells new nodes that it is at 127.0.0.1. A node on another machine
// would get the leader's entries, but could never call the leader. The address alone proves no mistake, because the
// node may be on the same machine, or have a tunnel. So the node looks for the leader before it asks to be added.

// mayBeRemote reports whether anything suggests that this node and the member at a client address are on two machines.
func (r Request) mayBeRemote(addr string) bool {
	return !portcheck.OnLoopback(addr) || !portcheck.OnLoopback(r.Self.GetRaftAddress())
}

// forSearch returns a context with a third of the time that an attempt has left. The leader's address may lead to this
// node's own Raft port, which is silent during a join.
func forSearch(attempt context.Context) (context.Context, context.CancelFunc) {
	end, _ := attempt.Deadline()
	return context.WithTimeout(attempt, time.Until(end)/3)
}

// findsOpen reports whether a member of an open cluster answers at a Raft address.
func (r Request) findsOpen(ctx context.Context, address, clusterID string) bool {
	ctx, cancel := forSearch(ctx)
	defer cancel()
	options := append((&dial.Dialer{TCP: r.TCP}).Options(), r.DialOptions...)
	return transport.Probe(ctx, address, clusterID, members.ServerID(r.Self), options...) == nil
}

// findsSecured reports whether the server at a Raft address has a certificate that verify accepts.
func (r Request) findsSecured(ctx context.Context, address string, verify func([]*x509.Certificate) error) bool {
	ctx, cancel := forSearch(ctx)
	defer cancel()
	conn, err := r.TCP.Dial(ctx, address, 0)
	if err != nil {
		return false
	}
	defer conn.Close()
	found := false
	// This node has no certificate yet. It hangs up in the handshake, so that the leader need not log a refusal.
	_ = tls.Client(conn, pki.ClientTLS(nil, func(chain []*x509.Certificate) error {
		found = verify(chain) == nil
		return conn.Close()
	})).HandshakeContext(ctx)
	return found
}

// leaderOnLoopback returns the error for a leader that this node does not find. The member with the name asked has
// answered at the client address addr.
func (r Request) leaderOnLoopback(leader *kvv1.Member, asked, addr string) error {
	advice := fmt.Sprintf("Stop %s, and start it again as follows, with its -data-dir if it has one", leader.GetName())
	host, port, _ := net.SplitHostPort(addr)
	if asked != leader.GetName() || portcheck.OnLoopback(addr) {
		host = "HOST"
		_, port, _ = net.SplitHostPort(leader.GetKvAddress())
		advice += ". HOST is the address of its machine"
	}
	_, raftPort, _ := net.SplitHostPort(leader.GetRaftAddress())
	command := "kv node -advertise-raft " + words.ShellWord(net.JoinHostPort(host, raftPort))
	if portcheck.OnLoopback(leader.GetKvAddress()) { // the Raft address takes its host from -advertise
		command = "kv node -host 0.0.0.0 -advertise " + words.ShellWord(net.JoinHostPort(host, port))
	}
	if r.Keyring == nil {
		command += " -insecure-allow-anyone"
	}
	e := kverr.ErrNodeUnreachable.Withf("the leader %q advertises the Raft address %s, which is on loopback, "+
		"and this node does not find the leader there", leader.GetName(), leader.GetRaftAddress())
	return e.WithAdvice(advice + ":\n  " + command)
}
