package members

import (
	"cmp"
	"context"

	kvv1 "kv/proto/kv/v1"
)

// The cluster version says what the log may hold (package fsm). The leader raises it when every member has just
// told it that it supports a higher one. The member table would not do: a member may have gone back to an older
// binary since it registered.

// supportedVersion returns the highest cluster version that all members support. m.changes is held, so that no
// member joins meanwhile.
func (m *Manager) supportedVersion() uint32 {
	supported := m.roster.maxVersion
	for _, s := range m.Consensus.Servers() {
		if s.ID == m.ID {
			continue
		}
		f := m.Consensus.Follower(s.ID)
		if !f.Answers {
			return 0
		}
		supported = min(supported, f.MaxVersion)
	}
	for _, row := range m.Machine.Members() { // a node that has begun to join is not a server yet
		if !row.Supports(supported) {
			return 0
		}
	}
	return supported
}

// RaiseVersion raises the cluster version if all members support a higher one. It also gives a new cluster its ID and
// name.
func (m *Manager) RaiseVersion(ctx context.Context) error {
	id, name := m.Machine.Cluster()
	current := m.Machine.Version()
	if id != "" && current >= m.roster.maxVersion {
		return nil
	}
	m.changes.Lock()
	defer m.changes.Unlock()
	set := &kvv1.SetClusterCommand{Id: cmp.Or(id, m.Identity.ClusterID), Name: cmp.Or(name, m.Identity.ClusterName)}
	if supported := m.supportedVersion(); supported > current {
		set.Version = supported
	} else if id != "" {
		return nil
	}
	if err := m.write(ctx, &kvv1.Command{Op: &kvv1.Command_SetCluster{SetCluster: set}}); err != nil {
		return err
	}
	if id != "" {
		m.Logger.Info("raised the cluster version: members cannot go back to an older release", "from", current, "to", set.GetVersion())
	}
	return nil
}
