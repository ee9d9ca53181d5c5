package members

import (
	"context"
	"errors"
	"slices"

	"google.golang.org/grpc/metadata"

	"kv/internal/wait"
	"kv/node/auth"
	"kv/node/consensus"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Members with new addresses find each other when one of two is told the client address of the other. A member that
// another one has called is known to it, and those without a leader ask each other for the addresses that they know.

// Search connects to the members at client addresses until this one has a leader or ctx ends.
func (r *Registration) Search(ctx context.Context, addrs []string) {
	logged := make(map[string]bool)
	for wait.Sleep(ctx, r.ElectionTimeout) && r.Consensus.Leader().ID == "" {
		for _, addr := range addrs {
			if _, err := r.Connect(ctx, addr); err != nil && !logged[err.Error()] {
				logged[err.Error()] = true
				r.Logger.Warn("cannot connect to a member", "address", addr, "error", err)
			}
		}
	}
}

// Connect connects to the member at a client address and to those that it knows, and registers with them. Errors:
// ErrNodeUnreachable, ErrNotKV, ErrNoLeader for a node that belongs to no cluster, ErrClusterMismatch, ErrDuplicate.
func (r *Registration) Connect(ctx context.Context, addr string) (*kvv1.Member, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*r.ElectionTimeout)
	defer cancel()
	conn, err := r.dialer.dial(addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	status, err := conn.Status(metadata.AppendToOutgoingContext(ctx, seekerKey, r.Identity.ClusterID, seekerKey, r.ID))
	if err != nil {
		if provesRemoval(err) {
			r.removed()
		}
		return nil, conn.Explain(err)
	}
	found := status.GetSelf()
	if status.GetRole() == kvv1.Role_ROLE_WAITING {
		return nil, kverr.ErrNoLeader.Withf("this member cannot reach a leader that could add %q", found.GetName())
	}
	if err := r.Consensus.Connect(serverOf(found)); err != nil {
		return nil, err
	}
	others, _ := connectToAll(ctx, r.Consensus, conn)
	others = slices.DeleteFunc(others, func(s consensus.Server) bool { return s.ID == r.ID })
	_ = r.register(ctx, others) // a member whose log names none of them cannot keep their addresses
	return found, nil
}

// seekerKey in the metadata has two values: the cluster ID and the server ID of a member that looks for the others. A
// secured cluster tells a removed member nothing else, not even where its Raft ports are.
const seekerKey = "kv-seeker"

// RefuseRemoved returns ErrRemoved if the caller is a former member of this cluster that looks for the others.
func (r *Roster) RefuseRemoved(ctx context.Context, caller auth.Peer) error {
	seeker := metadata.ValueFromIncomingContext(ctx, seekerKey)
	if len(seeker) != 2 || seeker[0] != r.Identity.ClusterID || !caller.Is(seeker[1]) {
		return nil
	}
	if err := r.checkNotRemoved(ctx, rowOf(consensus.Server{ID: seeker[1]})); errors.Is(err, kverr.ErrRemoved) {
		return err
	}
	return nil
}
