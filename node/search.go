package node

import (
	"context"
	"errors"
	"slices"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"kv/node/auth"
	"kv/node/consensus"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Members with new addresses find each other when one of two is told the client address of the other. A member that
// another one has called is known to it, and those without a leader ask each other for the addresses that they know.

// search connects to the members at client addresses until this one has a leader.
func (m *member) search(addrs []string) {
	for sleep(m.ctx, m.cfg.ElectionTimeout) && m.consensus.Leader().ID == "" {
		for _, addr := range addrs {
			if _, err := m.connect(m.ctx, addr); err != nil {
				m.cfg.Logger.Warn("cannot connect to a member", "address", addr, "error", err)
			}
		}
	}
}

// connect connects to the member at a client address and to those that it knows, and registers with them. Errors:
// ErrNodeUnreachable, ErrNotKV, ErrNoLeader for a node that belongs to no cluster, ErrClusterMismatch, ErrDuplicate.
func (m *member) connect(ctx context.Context, addr string) (*kvv1.Member, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*m.cfg.ElectionTimeout)
	defer cancel()
	conn, err := dialKV(m.tcp, addr, m.memberTLS())
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	status, err := conn.status(metadata.AppendToOutgoingContext(ctx, seekerKey, m.id.ClusterID, seekerKey, memberID(m.self)))
	if err != nil {
		if kverr.FromStatus(err).Is(kverr.ErrRemoved) {
			m.registration.removed()
		}
		return nil, conn.explain(err)
	}
	found := status.GetSelf()
	if status.GetRole() == kvv1.Role_ROLE_WAITING {
		return nil, kverr.ErrNoLeader.Withf("this member cannot reach a leader that could add %q", found.GetName())
	}
	if err := m.consensus.Connect(serverOf(found)); err != nil {
		return nil, err
	}
	others, _ := connectToAll(ctx, m.consensus, conn)
	others = slices.DeleteFunc(others, func(s consensus.Server) bool { return s.ID == memberID(m.self) })
	_ = m.registration.register(ctx, others) // a member whose log names none of them cannot keep their addresses
	return found, nil
}

// seekerKey in the metadata has two values: the cluster ID and the server ID of a member that looks for the others. A
// secured cluster tells a removed member nothing else, not even where its Raft ports are.
const seekerKey = "kv-seeker"

// refuseStranger returns ErrRemoved for a former member of this cluster that looks for the others, and ErrNoLeader while
// this member starts and knows nobody yet.
func (n *Node) refuseStranger(ctx context.Context, p auth.Peer) error {
	m, err := n.currentMember()
	if errors.Is(err, kverr.ErrNoLeader) {
		return err
	}
	seeker := metadata.ValueFromIncomingContext(ctx, seekerKey)
	if m == nil || len(seeker) != 2 || seeker[0] != m.id.ClusterID || !p.Is(seeker[1]) {
		return nil
	}
	if err := m.membership.checkNotRemoved(ctx, rowOf(consensus.Server{ID: seeker[1]})); errors.Is(err, kverr.ErrRemoved) {
		return err
	}
	return nil
}

// connectToAll asks a member where the others are, connects to those that have moved, and returns all.
func connectToAll(ctx context.Context, c *consensus.Consensus, member grpc.ClientConnInterface) ([]consensus.Server, error) {
	resp, err := kvv1.NewClusterClient(member).Members(ctx, &kvv1.MembersRequest{})
	if err != nil {
		return nil, kverr.FromStatus(err)
	}
	var (
		all   []consensus.Server
		calls sync.WaitGroup
	)
	for _, s := range resp.GetMembers() {
		found := serverOf(s.GetMember())
		all = append(all, found)
		if found.Address != c.Address(found.ID) {
			calls.Go(func() { _ = c.Connect(found) }) // the address may be an old one
		}
	}
	calls.Wait()
	return all, nil
}

func serverOf(m *kvv1.Member) consensus.Server {
	return consensus.Server{ID: memberID(m), Address: m.GetRaftAddress()}
}
