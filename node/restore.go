package node

import (
	"cmp"
	"errors"

	"kv/node/consensus"
	"kv/node/members"
	"kv/node/members/join"
	"kv/node/storage"
)

// seed stores the state of a backup, and then the identity of the cluster that this node founds with it. Until that last
// step the node is empty: its next start discards what was stored. n.joining is held.
func (n *Node) seed(id storage.Identity, backup *join.Backup) error {
	empty := n.identity()
	if err := n.dir.CreateStores(storage.Options{}); err != nil { // refuses stores with data, which must not be discarded
		return err
	}
	empty.Restoring = true
	if err := cmp.Or(n.saveIdentity(empty), n.dir.UseFormatOf(backup.State.Version())); err != nil {
		return err
	}
	stores, err := n.dir.OpenStores(storage.Options{SegmentBytes: n.cfg.SegmentBytes, Logger: n.cfg.Logger})
	if err != nil {
		return err
	}
	err = consensus.Seed(stores, members.ServerID(n.self), n.self.GetRaftAddress(), backup.State)
	backup.State = nil // the member loads its own
	if err := errors.Join(err, stores.Close()); err != nil {
		return err
	}
	if err := n.saveIdentity(id); err != nil {
		return err
	}
	return n.lastBackup.Set(backup.Time) // so that it is noticed if the backups do not resume
}

// discardRestore empties the directory of a node that has stopped during seed.
func (n *Node) discardRestore() error {
	if !n.id.Restoring {
		return nil
	}
	if err := n.dir.DiscardStores(); err != nil {
		return err
	}
	n.id.Restoring = false
	return n.dir.SaveIdentity(n.id)
}
