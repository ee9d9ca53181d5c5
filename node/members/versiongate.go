package members

import (
	"sync/atomic"

	"kv/node/fsm"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// VersionGate keeps the log and the data directory of a member in step with the cluster version.
type VersionGate struct {
	*Replica
	roster *Roster
	dir    *storage.Dir
	newest atomic.Bool // the cluster has the newest version; Check then needs no lock of the machine
}

// NewVersionGate returns the VersionGate of the member in a data directory.
func NewVersionGate(roster *Roster, dir *storage.Dir) *VersionGate {
	return &VersionGate{Replica: roster.Replica, roster: roster, dir: dir}
}

// Follow gives the data directory the format of the cluster version. It must be called after entries were applied, before
// a snapshot has that format. Errors: those of the disk.
func (g *VersionGate) Follow() error {
	version := g.Machine.Version()
	if err := g.dir.UseFormatOf(version); err != nil {
		return err
	}
	g.newest.Store(version == kvv1.ProtocolVersion)
	return nil
}

// CheckNamed returns ErrNoLeader until the leader has named a new cluster. The entry with the name also raises the
// cluster version, so that the time of the first put is recorded.
func (g *VersionGate) CheckNamed() error {
	if id, _ := g.Machine.Cluster(); id == "" {
		return kverr.ErrNoLeader.Withf("the cluster was just created and is not ready yet")
	}
	return nil
}

// Check returns an error if a command must not be proposed at the cluster's version. Errors: ErrNoLeader, ErrUpgrading.
func (g *VersionGate) Check(c *kvv1.Command) error {
	if g.newest.Load() {
		return nil
	}
	if err := g.CheckNamed(); err != nil && fsm.CreatesKeys(c) {
		return err
	}
	switch version, needed := g.Machine.Version(), fsm.NeededVersion(c); {
	case version >= needed:
		return nil
	case version == kvv1.Version1: // no entry may come before the term marker, which ends that version
		return kverr.ErrNoLeader.Withf("the cluster is being upgraded from protocol 1")
	case !g.AppliedInTerm():
		return kverr.ErrNoLeader.Withf("the leader was just elected and is not ready yet")
	default:
		return kverr.Upgrading(needed, g.roster.List(g.Consensus.IsLeader()))
	}
}
