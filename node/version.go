package node

import (
	"context"
	"errors"
	"fmt"

	"kv/node/fsm"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// The cluster version says what the log may hold (package fsm). The leader raises it when every member has just
// told it that it supports a higher one. The member table would not do: a member may have gone back to an older
// binary since it registered. The data directory follows when the member applies that entry.

// supportedVersion returns the highest cluster version that all members support. m.changes is held, so that no
// member joins meanwhile.
func (m *membership) supportedVersion() uint32 {
	supported := m.cfg.MaxClusterVersion
	for _, s := range m.consensus.Servers() {
		if s.ID == memberID(m.self) {
			continue
		}
		f := m.consensus.Follower(s.ID)
		if !f.Answers {
			return 0
		}
		supported = min(supported, f.MaxVersion)
	}
	for _, row := range m.machine.Members() { // a node that has begun to join is not a server yet
		if row.Unversioned() {
			return 0
		}
	}
	return supported
}

// raiseVersion raises the cluster version if all members support a higher one. It also gives a new cluster its ID and
// name.
func (m *member) raiseVersion(ctx context.Context) error {
	id, name := m.machine.Cluster()
	current := m.machine.Version()
	if id != "" && current >= m.cfg.MaxClusterVersion {
		return nil
	}
	m.membership.changes.Lock()
	defer m.membership.changes.Unlock()
	set := &kvv1.SetClusterCommand{Id: firstOf(id, m.id.ClusterID), Name: firstOf(name, m.id.ClusterName)}
	if supported := m.membership.supportedVersion(); supported > current {
		set.Version = supported
	} else if id != "" {
		return nil
	}
	if err := m.write(ctx, &kvv1.Command{Op: &kvv1.Command_SetCluster{SetCluster: set}}); err != nil {
		return err
	}
	if id != "" {
		m.cfg.Logger.Info("raised the cluster version: members cannot go back to an older release", "from", current, "to", set.GetVersion())
	}
	return nil
}

// followVersion gives the data directory the format of the cluster version, before a snapshot has that format.
func (n *Node) followVersion(m *member) {
	if m.newestVersion.Load() || m.machine.Version() < ProtocolVersion {
		return
	}
	if err := n.dir.UseNewestFormat(); err != nil {
		n.fail(fmt.Errorf("disk: %w", err))
		return
	}
	m.newestVersion.Store(true)
}

// allow returns an error if a command must not be proposed at the cluster's version. Errors: ErrNoLeader, ErrUpgrading.
func (m *member) allow(c *kvv1.Command) error {
	if m.newestVersion.Load() {
		return nil
	}
	switch version, needed := m.machine.Version(), fsm.NeededVersion(c); {
	case version >= needed:
		return nil
	case version == kvv1.Version1: // no entry may come before the term marker, which ends that version
		return kverr.ErrNoLeader.Withf("the cluster is being upgraded from release e01555d")
	case !m.appliedInTerm():
		return kverr.ErrNoLeader.Withf("the leader was just elected and is not ready yet")
	default:
		return kverr.Upgrading(needed, m.members(m.consensus.IsLeader()))
	}
}

// cannotJoin says what is wrong with a new node of release e01555d.
const cannotJoin = "runs release e01555d of kv, which cannot join this cluster: start it with the version of the members"

// checkVersion returns ErrVersion if a node is too old to become or stay a member.
func (m *membership) checkVersion(ctx context.Context, row *kvv1.Member, isNew bool) error {
	if !row.Unversioned() {
		return nil
	}
	who := fmt.Sprintf("node %q", row.GetName())
	// If the node does not answer, it is admitted. Package transport still sends nothing to e01555d.
	if isNew && !m.id.Secured {
		ctx, cancel := context.WithTimeout(ctx, m.cfg.ElectionTimeout)
		defer cancel()
		if _, err := statusAt(ctx, m.tcp, row.GetKvAddress(), nil); errors.Is(err, kverr.ErrVersion) {
			return kverr.ErrVersion.Withf("%s %s", who, cannotJoin)
		}
	}
	if version := m.machine.Version(); version > kvv1.Version2 {
		return kverr.TooOld(who, version)
	}
	return nil
}
