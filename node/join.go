package node

import (
	"context"
	"slices"

	"kv/node/members"
	"kv/node/members/join"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Join makes a waiting node a member of the cluster at one of the client addresses, and returns when the node
// has received the log entry that added it. While the nodes there are down, wait or have no leader, it retries until ctx
// ends or Config.JoinTimeout has passed. Errors: ErrInvalid, ErrNameTaken, ErrAddressTaken, ErrNotKV, ErrNodeUnreachable,
// ErrWaiting, ErrNoLeader, ErrInvalidToken, ErrUntrusted, ErrVersion, and those of a write.
//
// A node that belongs to a cluster stays in it. If the node has no leader, it looks for members at the addresses: they
// may have moved. It also checks that the addresses lead to its own cluster; see AwaitOtherCluster. Join waits for
// neither, unless the node has always been the only member of an open cluster. It then asks once, and returns
// ErrClusterMismatch if another cluster answers and its own has never had a key.
func (n *Node) Join(ctx context.Context, addrs []string) error { return n.JoinAs(ctx, addrs, false) }

// JoinAs is Join. If learner is set, it acts as if Config.Learner were. Further error: ErrUpgrading.
func (n *Node) JoinAs(ctx context.Context, addrs []string, learner bool) error {
	n.joining.Lock()
	defer n.joining.Unlock()
	if n.ctx.Err() != nil {
		return kverr.ErrStopping
	}
	ctx, cancel := context.WithCancel(ctx) // ends with n.ctx too
	defer cancel()
	defer context.AfterFunc(n.ctx, cancel)()
	if m := n.member.Load(); m != nil {
		if err := m.target.CheckMistaken(ctx, addrs); err != nil {
			return err
		}
		n.cfg.Logger.Info("not joining: the data directory already belongs to a cluster",
			"data-dir", n.cfg.DataDir, "cluster", n.identity().ClusterID)
		m.wg.Go(func() { m.registration.Search(m.ctx, addrs) })
		m.wg.Go(func() { m.target.Watch(m.ctx, addrs) })
		return nil
	}
	n.stopRefusing() // the leader calls before it answers
	cluster, err := n.joinRequest(learner).Send(ctx, addrs)
	if err != nil {
		n.wait()
		return err
	}
	if err := n.adopt(cluster); err != nil {
		return err
	}
	m := n.member.Load()
	if err := m.registration.Await(ctx, m.stores.Snapshots, n.cfg.JoinTimeout); err != nil {
		if m.wasNeverCalled() {
			return n.notCalled(kverr.From(err))
		}
		return kverr.From(err).Withf("joined cluster %q, but its log has not been replicated to this node yet", cluster.Name)
	}
	return nil
}

// AwaitOtherCluster returns an address that was given to Join, once another cluster than the node's own has answered
// there. The node goes on serving its own cluster. The result is "" if ctx ends first, or if the node has no cluster.
func (n *Node) AwaitOtherCluster(ctx context.Context) (address string) {
	m := n.member.Load()
	if m == nil {
		return ""
	}
	return m.target.AwaitOtherCluster(ctx)
}

// enter is peers.Enter.
func (n *Node) enter(get func() (join.Cluster, error)) error {
	n.joining.Lock()
	defer n.joining.Unlock()
	if n.ctx.Err() != nil || n.Err() != nil {
		return kverr.ErrStopping
	}
	if n.member.Load() != nil {
		return kverr.ErrAlreadyMember
	}
	cluster, err := get()
	if err != nil {
		return err
	}
	n.stopRefusing()
	return n.adopt(cluster)
}

// adopt makes a waiting node a member of a cluster that has added it, or that it founds. n.joining is held.
func (n *Node) adopt(cluster join.Cluster) error {
	id := n.identity()
	id.ClusterID, id.ClusterName = cluster.ID, cluster.Name
	id.Migrated, id.Founding, id.Founders = cluster.Migrated, cluster.Founding, cluster.Founders
	for _, m := range cluster.Members {
		id.SeedPeers = append(id.SeedPeers, storage.Peer{ID: members.ServerID(m), Address: m.GetRaftAddress()})
	}
	if cluster.Backup != nil {
		if err := n.seed(id, cluster.Backup); err != nil {
			n.fail(err)
			return err
		}
	}
	if err := n.becomeMember(id); err != nil {
		n.fail(err)
		return err
	}
	if cluster.Founding {
		n.cfg.Logger.Info("founded cluster", "cluster", id.ClusterName, "cluster-id", id.ClusterID, "peers", cluster.Founders)
	} else {
		n.cfg.Logger.Info("joined cluster", "cluster", id.ClusterName, "cluster-id", id.ClusterID)
		n.warnOfDisplaced(cluster.Members)
	}
	return nil
}

// warnOfDisplaced names the members whose address this node or another one has taken. A machine that returns without
// its data and under another name leaves such a member behind, and the cluster still counts that member's vote.
//
// The list of members may be from before the join. If it is from after the join, the leader has cleared the addresses
// of a displaced member.
func (n *Node) warnOfDisplaced(rows []*kvv1.Member) {
	own := []string{n.self.GetRaftAddress(), n.self.GetKvAddress()}
	for _, m := range rows {
		name := m.GetName()
		isCleared := m.GetRaftAddress() == ""
		isTaken := slices.Contains(own, m.GetRaftAddress()) || slices.Contains(own, m.GetKvAddress())
		if name != n.self.GetName() && (isCleared || isTaken) {
			n.cfg.Logger.Warn(name+" is still a member, although another node has taken its address", "advice",
				"If "+name+" is gone for good, run `kv remove "+name+"`. Until then, the next failure may stop writes.")
		}
	}
}

func (n *Node) joinRequest(learner bool) join.Request {
	return join.Request{
		Self:            n.self,
		OtherName:       n.otherName,
		Learner:         learner || n.cfg.Learner,
		Keyring:         n.keyring(),
		Token:           n.cfg.Token,
		Now:             n.cfg.Now,
		TCP:             n.tcp,
		DialOptions:     n.cfg.DialOptions,
		ElectionTimeout: n.cfg.ElectionTimeout,
		Timeout:         n.cfg.JoinTimeout,
		Logger:          n.cfg.Logger,
	}
}

// becomeMember makes the node a member of the cluster in id, for the first time or again.
func (n *Node) becomeMember(id storage.Identity) error {
	if n.identity().ClusterID == "" {
		if err := n.dir.CreateStores(storage.Options{}); err != nil {
			return err
		}
		if err := n.saveIdentity(id); err != nil {
			return err
		}
	}
	m, err := n.openMember(id)
	if err != nil {
		return err
	}
	n.member.Store(m)
	close(n.joined)
	if id.Founding {
		if err := n.changeIdentity(func(id *storage.Identity) { id.Founding = false }); err != nil {
			return err
		}
	}
	if m.lastIndexAtStart == 0 && !id.Founding {
		m.wg.Go(func() { n.watchFirstLinks(m) })
	}
	if len(id.Founders) > 0 {
		m.wg.Go(func() { n.awaitFounders(m) })
	}
	return nil
}

// awaitFounders lets a member of a new cluster serve clients when a majority of its founders vote, and from then on.
func (n *Node) awaitFounders(m *member) {
	if !m.opening.Await(m.ctx) {
		return
	}
	if err := n.changeIdentity(func(id *storage.Identity) { id.Founders = nil }); err != nil {
		n.failDisk(err)
	}
}

// AwaitVoter returns when the node has become a voter, which happens soon after it has joined. A node with Peers
// waits for its cluster first. Errors: ErrWaiting, and that of ctx.
func (n *Node) AwaitVoter(ctx context.Context) error { return n.awaitMember(ctx, (*member).votes) }

// AwaitRole is AwaitVoter, but also returns when the node knows that it stays a learner. A member that restarts with
// Config.Learner does not wait, because without a leader it may not find its role in its log.
func (n *Node) AwaitRole(ctx context.Context) error {
	return n.awaitMember(ctx, func(m *member) bool { return m.hasRole() || (n.cfg.Learner && m.lastIndexAtStart > 0) })
}

// StaysLearner reports whether the node is a permanent learner, as far as it has applied its log.
func (n *Node) StaysLearner() bool {
	m := n.member.Load()
	return m != nil && m.replica.Row().GetStaysLearner()
}

// hasRole reports whether the member has finished joining: it votes, or is a permanent learner.
func (m *member) hasRole() bool { return m.votes() || m.replica.Row().GetStaysLearner() }

func (n *Node) awaitMember(ctx context.Context, cond func(*member) bool) error {
	if n.seeker != nil {
		select {
		case <-n.joined:
		case <-n.ctx.Done():
		case <-ctx.Done():
		}
	}
	m := n.member.Load()
	if m == nil {
		return kverr.ErrWaiting
	}
	return m.consensus.Await(ctx, func() bool { return cond(m) })
}
