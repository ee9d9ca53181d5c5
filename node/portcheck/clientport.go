package portcheck

import (
	"context"
	"crypto/tls"
	"net"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"

	"kv/internal/dial"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// This file calls the client port of another node, and explains why that fails. Users know nodes by these ports,
// so joins, invitations and the search for members that have moved begin there.

// Conn is a connection to the client port of a node that may belong to no cluster, or to another one.
type Conn struct {
	*grpc.ClientConn
	address string
	dialer  dial.Dialer
}

// Dial returns a connection to HOST:PORT. It uses plain text if security is nil.
func Dial(tcp *dial.TCP, address string, security *tls.Config, options ...grpc.DialOption) (*Conn, error) {
	if _, _, err := net.SplitHostPort(address); err != nil {
		return nil, kverr.ErrInvalid.Withf("invalid address %q: expected HOST:PORT, such as localhost:8080", address)
	}
	c := &Conn{address: address, dialer: dial.Dialer{TLS: dial.ForClientPort(security), TCP: tcp}}
	var err error
	c.ClientConn, err = grpc.NewClient(dial.Target(address), append(c.dialer.Options(), options...)...)
	if err != nil {
		return nil, kverr.ErrInvalid.Withf("invalid address %q: %v", address, err)
	}
	return c, nil
}

// Status asks for the node's status. It returns ErrVersion if the node is too old.
func (c *Conn) Status(ctx context.Context) (*kvv1.StatusResponse, error) {
	status, err := kvv1.NewClusterClient(c).Status(ctx, new(kvv1.StatusRequest))
	if err == nil && !status.GetSelf().Supports(kvv1.OldestProtocol) {
		return nil, kverr.OldRelease("the node at " + c.address)
	}
	return status, err
}

// Explain returns the error of a call as one about the node at the address.
func (c *Conn) Explain(err error) error {
	e := kverr.FromStatus(err)
	if refusal := c.dialer.Refusal(); refusal != nil && e.Is(kverr.ErrLostConnection) {
		e = refusal
	}
	switch {
	case e.Is(kverr.ErrWaiting):
		return kverr.ErrWaiting.Withf("the node at %s does not belong to a cluster yet: "+
			"join a member instead, or run `kv init ADDRESS` for nodes with -peers. "+
			"-bootstrap is only for the first member of a new cluster", c.address)
	case e.Is(kverr.ErrLostConnection), e.Is(kverr.ErrTimeout) && c.dialer.Problem() != nil:
		unreachable := kverr.ErrNodeUnreachable.Withf("cannot reach the client port of a kv node at %s", c.address)
		switch problem := c.dialer.Problem(); {
		case problem == nil:
			return unreachable
		case problem.Is(kverr.ErrUntrusted):
			return problem
		case problem.Is(kverr.ErrUnauthenticated):
			return kverr.ErrInvalidToken.Withf("the cluster at %s is secured, so a node needs -token to join it", c.address)
		default:
			return unreachable.Withf("%s: %s", unreachable.Text, problem.Text)
		}
	case e.Is(kverr.ErrTimeout) && c.GetState() == connectivity.Connecting: // as when a firewall drops the packets
		return kverr.ErrNodeUnreachable.Withf("cannot reach the client port of a kv node at %s: no answer in time",
			c.address)
	case e.Is(kverr.ErrNotKV) && e != kverr.ErrNotKV: // a node says which port is
		return e.Withf("%s is not the client port (KV_PORT) of a kv node: %s", c.address, e.Text)
	case e.Is(kverr.ErrClusterMismatch) && e.Advice != "": // a member that was given up; a Raft port gives no advice
		return e
	case e.Is(kverr.ErrNotKV), e.Is(kverr.ErrClusterMismatch), e.Is(kverr.ErrWrongReceiver):
		return kverr.ErrNotKV.Withf("%s is not the client port (KV_PORT) of a kv node", c.address)
	default:
		return e
	}
}

// Status asks the node at a client address for its status. Errors include ErrVersion.
func Status(ctx context.Context, tcp *dial.TCP, addr string, security *tls.Config) (*kvv1.StatusResponse, error) {
	conn, err := Dial(tcp, addr, security)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	status, err := conn.Status(ctx)
	if err != nil {
		return nil, conn.Explain(err)
	}
	return status, nil
}

// Members asks the member at a client address for the members of its cluster.
func Members(ctx context.Context, tcp *dial.TCP, addr string, security *tls.Config) (*kvv1.MembersResponse, error) {
	conn, err := Dial(tcp, addr, security)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	resp, err := kvv1.NewClusterClient(conn).Members(ctx, &kvv1.MembersRequest{})
	if err == nil {
		return resp, nil
	}
	return nil, conn.Explain(err)
}
