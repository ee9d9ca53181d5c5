package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"slices"
	"time"

	"github.com/cenkalti/backoff/v5"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"kv/node/storage"
	"kv/node/transport"
	"kv/proto/dial"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Join makes a waiting node a member of the cluster at one of the client addresses, and returns when the node
// has received the log entry that added it. While the nodes there are down, wait or have no leader, it retries until ctx
// ends or Config.JoinTimeout has passed. Errors: those of membership.join, ErrNotKV, ErrNodeUnreachable, ErrWaiting, ErrNoLeader, ErrInvalidToken,
// ErrUntrusted, ErrVersion.
//
// For a node that belongs to a cluster, Join returns at once. If the node has no leader, it looks for members
// at the addresses: they may have moved.
func (n *Node) Join(ctx context.Context, addrs []string) error {
	n.joining.Lock()
	defer n.joining.Unlock()
	if n.ctx.Err() != nil {
		return kverr.ErrStopping
	}
	ctx, cancel := context.WithCancel(ctx) // ends with n.ctx too
	defer cancel()
	defer context.AfterFunc(n.ctx, cancel)()
	if m := n.member.Load(); m != nil {
		n.cfg.Logger.Info("not joining: the data directory already belongs to a cluster",
			"data-dir", n.cfg.DataDir, "cluster", n.identity().ClusterID)
		m.wg.Go(func() { m.search(addrs) })
		return nil
	}
	n.stopRefusing() // the leader calls before it answers
	cluster, err := n.askToJoin(ctx, addrs)
	if err != nil {
		n.wait()
		return err
	}
	id := n.identity()
	id.ClusterID, id.ClusterName = cluster.id, cluster.name
	id.Migrated = cluster.migrated
	for _, m := range cluster.members {
		id.SeedPeers = append(id.SeedPeers, storage.Peer{ID: memberID(m), Address: m.GetRaftAddress()})
	}
	if err := n.becomeMember(id); err != nil {
		n.fail(err)
		return err
	}
	n.cfg.Logger.Info("joined cluster", "cluster", id.ClusterName, "cluster-id", id.ClusterID)
	if err := n.member.Load().awaitRegistration(ctx); err != nil {
		return kverr.From(err).Withf("joined cluster %q, but its log has not been replicated to this node yet", id.ClusterName)
	}
	return nil
}

// awaitRegistration returns when the member has applied the entry that added it, which may take a snapshot and a long
// log. Errors: that of ctx, and ErrTimeout after Config.JoinTimeout without progress.
func (m *member) awaitRegistration(ctx context.Context) error {
	tick := time.NewTicker(m.cfg.HeartbeatTimeout / 4)
	defer tick.Stop()
	for last, since := m.progress(), time.Now(); ; {
		select {
		case <-m.registration.registered:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
		if now := m.progress(); now != last {
			last, since = now, time.Now()
		} else if m.cfg.JoinTimeout > 0 && time.Since(since) > m.cfg.JoinTimeout {
			return kverr.ErrTimeout
		}
	}
}

// progress returns a number that changes while the member receives or applies data.
func (m *member) progress() uint64 {
	applied, _ := m.machine.Applied()
	return m.consensus.Status().LastIndex + applied + uint64(m.snapshots.Moved())
}

// AwaitVoter returns when the node has become a voter, which happens soon after it has joined. Errors:
// ErrWaiting, and that of ctx.
func (n *Node) AwaitVoter(ctx context.Context) error {
	m := n.member.Load()
	if m == nil {
		return kverr.ErrWaiting
	}
	return m.consensus.Await(ctx, func() bool { return slices.Contains(n.Voters(), n.cfg.Name) })
}

// joined is the cluster that has added a node.
type joined struct {
	id, name string
	members  []*kvv1.Member
	migrated bool // see storage.Identity
}

// askToJoin tries the client addresses in turn until a leader has added the node.
func (n *Node) askToJoin(ctx context.Context, addrs []string) (joined, error) {
	if n.cfg.JoinTimeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, n.cfg.JoinTimeout)
		defer cancel()
	}
	var last error
	rounds := 0
	attempt := func() (joined, error) {
		var passing, wrong error
		rounds++ // each has more time: a join takes about ten round trips
		for _, addr := range addrs {
			resp, err := n.askOneToJoin(ctx, addr, time.Duration(3*min(rounds, 4))*n.cfg.ElectionTimeout)
			if err == nil {
				return resp, nil
			}
			switch e := kverr.FromStatus(err); {
			case temporary(e):
				passing = err
			case e.Is(kverr.ErrNotKV), e.Is(kverr.ErrUntrusted): // another address may be right
				wrong = err
			default:
				last = err
				return joined{}, backoff.Permanent(err)
			}
		}
		if passing == nil {
			last = cmp.Or[error](wrong, kverr.ErrInvalid.Withf("no address to join"))
			return joined{}, backoff.Permanent(last)
		}
		if last == nil || ctx.Err() == nil { // the error of an ended ctx says nothing about the node
			last = cmp.Or(wrong, passing)
		}
		return joined{}, last
	}
	schedule := backoff.NewExponentialBackOff()
	schedule.InitialInterval, schedule.MaxInterval = 100*time.Millisecond, 2*time.Second
	resp, err := backoff.Retry(ctx, attempt, backoff.WithBackOff(schedule), backoff.WithMaxElapsedTime(0),
		backoff.WithNotify(func(err error, wait time.Duration) {
			n.cfg.Logger.Warn("cannot join yet, retrying", "error", err, "retry-in", wait.Round(time.Millisecond))
		}))
	if err != nil && last != nil {
		err = last
	}
	return resp, err
}

// temporary reports whether a join may succeed when it is retried.
func temporary(e *kverr.Error) bool {
	return e.Code == codes.Unavailable || e.Outcome == kverr.Unknown ||
		e.Is(kverr.ErrNodeUnreachable) || e.Is(kverr.ErrWaiting) || e.Is(kverr.ErrOverloaded)
}

// askOneToJoin asks the member at a client address for the leader, and the leader to add this node. A join may
// be repeated, so an unknown outcome does no harm.
func (n *Node) askOneToJoin(ctx context.Context, addr string, timeout time.Duration) (joined, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if n.guard != nil {
		return n.enroll(ctx, addr)
	}
	if _, err := statusAt(ctx, n.tcp, addr, nil); err != nil {
		return joined{}, err
	}
	members, err := membersAt(ctx, n.tcp, addr, nil)
	if err != nil {
		return joined{}, err
	}
	var rows []*kvv1.Member
	for _, s := range members.GetMembers() {
		rows = append(rows, s.GetMember())
	}
	leader := slices.IndexFunc(rows, func(m *kvv1.Member) bool { return m.GetName() == members.GetHeader().GetLeader().GetName() })
	if leader < 0 {
		return joined{}, kverr.ErrNoLeader.Withf("the member at %s cannot reach a leader", addr)
	}
	options := append((&dial.Dialer{TCP: n.tcp}).Options(), n.cfg.DialOptions...)
	resp, err := transport.Join(ctx, rows[leader].GetRaftAddress(), &kvv1.JoinRequest{Member: n.self}, options...)
	if err != nil {
		return joined{}, kverr.FromStatus(err)
	}
	return joined{resp.GetClusterId(), resp.GetClusterName(), rows, resp.GetMigrated()}, nil
}

// membersAt asks the member at a client address for the members of its cluster.
func membersAt(ctx context.Context, tcp *dial.TCP, addr string, security *tls.Config) (*kvv1.MembersResponse, error) {
	conn, err := dialKV(tcp, addr, security)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	resp, err := kvv1.NewClusterClient(conn).Members(ctx, &kvv1.MembersRequest{})
	if err == nil {
		return resp, nil
	}
	return nil, conn.explain(err)
}

// statusAt asks the node at a client address for its status. Errors include ErrVersion.
func statusAt(ctx context.Context, tcp *dial.TCP, addr string, security *tls.Config) (*kvv1.StatusResponse, error) {
	conn, err := dialKV(tcp, addr, security)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	status, err := conn.status(ctx)
	if err != nil {
		return nil, conn.explain(err)
	}
	return status, nil
}

// status asks for the node's status. It returns ErrVersion for a node of release e01555d.
func (c *kvConn) status(ctx context.Context) (*kvv1.StatusResponse, error) {
	status, err := kvv1.NewClusterClient(c).Status(ctx, new(kvv1.StatusRequest))
	if err == nil && status.Protocol() == kvv1.Version1 {
		return nil, kverr.OldRelease("the node at " + c.address)
	}
	return status, err
}

// kvConn is a connection to the client port of a node that may belong to no cluster, or to another one.
type kvConn struct {
	*grpc.ClientConn
	address string
	dialer  dial.Dialer
}

// dialKV uses plain text if security is nil.
func dialKV(tcp *dial.TCP, address string, security *tls.Config) (*kvConn, error) {
	if _, _, err := net.SplitHostPort(address); err != nil {
		return nil, kverr.ErrInvalid.Withf("invalid address %q: expected HOST:PORT, such as localhost:8080", address)
	}
	c := &kvConn{address: address, dialer: dial.Dialer{TLS: security, TCP: tcp}}
	var err error
	c.ClientConn, err = grpc.NewClient(dial.Target(address), c.dialer.Options()...)
	if err != nil {
		return nil, kverr.ErrInvalid.Withf("invalid address %q: %v", address, err)
	}
	return c, nil
}

// explain returns the error of a call as one about the node at the address.
func (c *kvConn) explain(err error) error {
	switch e := kverr.FromStatus(err); {
	case e.Is(kverr.ErrWaiting):
		return kverr.ErrWaiting.Withf("the node at %s does not belong to a cluster yet: start one node with -bootstrap first", c.address)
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
	case e.Is(kverr.ErrNotKV) && e != kverr.ErrNotKV: // a node says which port is
		return e.Withf("%s is not the client port (KV_PORT) of a kv node: %s", c.address, e.Text)
	case e.Is(kverr.ErrNotKV), e.Is(kverr.ErrClusterMismatch), e.Is(kverr.ErrWrongReceiver):
		return kverr.ErrNotKV.Withf("%s is not the client port (KV_PORT) of a kv node", c.address)
	default:
		return e
	}
}
