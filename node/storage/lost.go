package storage

import (
	"cmp"
	"fmt"
	"log/slog"
	"math"
	"path/filepath"
	"slices"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"kv/node/lineage"
	"kv/node/planted"
	kvv1 "kv/proto/kv/v1"
)

// This file compares the parts of a data directory with each other, to find a part that was deleted or replaced by an
// older copy. No crash looks like that, because a member makes its changes durable in this order:
//
//   - the vote and log/meta, before the identity names a cluster;
//   - a term, before the entries of that term;
//   - an entry or a snapshot, before the files lineage and committed name it.

// findLoss sets s.Lost if a part is missing, or is older than another part proves. It drops a log that does not
// continue the newest snapshot, but only in memory.
func (s *Stores) findLoss(id Identity) error {
	for _, name := range []string{voteFile, filepath.Join(logDir, logMetaFile)} {
		if exists, err := s.dir.disk.exists(name); err != nil {
			return fmt.Errorf("open data directory: %w", err)
		} else if !exists {
			s.lose("%s is missing", s.dir.disk.path(name))
		}
	}
	replaced, err := s.snapshotReplacesLog()
	if err != nil {
		return err
	}
	if replaced || s.checkGap() != nil { // readStores has noted a loss if there is a gap
		if err := s.Log.discard(); err != nil {
			return err
		}
	}
	if id.ClusterID != "" {
		s.checkTerm()
		s.checkCommitted(id)
	} else if s.onlyLineageHasOthers() {
		s.checkCommitted(id) // the identity is lost, and the log may be an old copy that lacks those members
	}
	return cmp.Or(s.Log.Err(), s.checkUnreadableSnapshot())
}

// onlyLineageHasOthers reports whether the lineage names several members, while the log and the snapshot do not.
func (s *Stores) onlyLineageHasOthers() bool {
	stored, _ := s.lastMembers()
	return len(stored) <= 1 && len(decodeLineage(s.Lineage.Summary(), "").GetMembers()) > 1
}

// lose adds a cause to s.Lost.
func (s *Stores) lose(format string, args ...any) {
	if cause := fmt.Sprintf(format, args...); s.Lost == nil {
		s.Lost = fmt.Errorf("%w: %s", ErrCorrupt, cause)
	} else {
		s.Lost = fmt.Errorf("%w; %s", s.Lost, cause)
	}
}

// checkTerm notes a vote that is older than the last entry.
func (s *Stores) checkTerm() {
	wasRead := s.Vote.file != nil
	term, last := s.Vote.vote.term, s.lastUpTo(math.MaxUint64)
	if wasRead && term < last.Term && !planted.ForgottenVote {
		s.lose("%s has term %d, but the log has reached term %d", s.dir.disk.path(voteFile), term, last.Term)
	}
}

// checkCommitted notes an entry that the member has known to be committed, and no longer has.
func (s *Stores) checkCommitted(id Identity) {
	summary := decodeLineage(s.Lineage.Summary(), id.ClusterID)
	committed := decodeLineage(s.Lineage.Committed(), id.ClusterID)
	for _, entry := range []lineage.Entry{lineage.Last(committed), lineage.Last(summary)} {
		if s.lacks(entry) && !s.mayBeJoining(id) {
			s.lose("this member has had the committed entry %d of term %d, but neither %s nor %s has it",
				entry.Index, entry.Term, s.dir.disk.path(logDir), s.dir.disk.path(snapshotsDir))
			return
		}
	}
}

// mayBeJoining reports whether the member has joined a cluster, but nothing shows that the entry which has added it has
// reached it. The files lineage and committed may then be those of an earlier member in the same directory: releases
// before 0.10.4 did not remove them.
func (s *Stores) mayBeJoining(id Identity) bool {
	if len(id.SeedPeers) == 0 || s.Lost != nil {
		return false
	}
	stored, _ := s.lastMembers()
	summary := decodeLineage(s.Lineage.Summary(), id.ClusterID)
	return s.Vote.vote.term == 0 || !hasMember(slices.Concat(stored, summary.GetMembers()), id.serverID())
}

// lacks reports whether the stores end before a committed entry, or have an older entry in its place. An entry of a
// later term proves no loss on this disk: a release before 0.5.0 lets any leader overwrite committed entries.
func (s *Stores) lacks(committed lineage.Entry) bool {
	if snapshot, _ := s.Snapshots.Newest(); committed.Index <= snapshot.Index {
		return snapshot.Term < committed.Term // a snapshot from before a recovery may have a higher index
	}
	has := s.lastUpTo(committed.Index)
	return cmp.Or(cmp.Compare(has.Term, committed.Term), cmp.Compare(has.Index, committed.Index)) < 0
}

// lastUpTo returns the last log entry up to an index. If none follows the newest snapshot, it returns the last entry of
// that snapshot. Log.Err reports a failure.
func (s *Stores) lastUpTo(index uint64) lineage.Entry {
	snapshot, _ := s.Snapshots.Newest()
	var entry raft.Log
	if index = min(index, s.Log.last()); index > snapshot.Index && s.Log.GetOutline(index, &entry) == nil {
		return lineage.Entry{Index: entry.Index, Term: entry.Term}
	}
	return lineage.Entry{Index: snapshot.Index, Term: snapshot.Term}
}

// outdates reports whether the directory shows that an identity is an old copy: it is from before the node had a
// cluster, or from before kv recover has made another cluster from this member.
func (d *Dir) outdates(id Identity) bool {
	if id.ClusterID == "" {
		used, _ := usedSegments(d.disk.in(logDir), 0) // CreateStores reports what cannot be read
		snapshots := &SnapshotStore{disk: d.disk.in(snapshotsDir), logger: slog.New(slog.DiscardHandler)}
		complete, _, _ := snapshots.scan()
		return len(used) > 0 || (len(complete) > 0 && !id.Restoring)
	}
	summary := new(kvv1.Lineage)
	if proto.Unmarshal((&LineageStore{disk: d.disk}).Summary(), summary) != nil {
		return false
	}
	isReplaced := func(p *kvv1.Predecessor) bool {
		return p.GetClusterId() == id.ClusterID && p.GetSurvivor() == id.serverID()
	}
	return slices.ContainsFunc(summary.GetPredecessors(), isReplaced)
}

// decodeLineage returns a stored lineage, or nil if the data is missing, damaged or of another cluster. If the identity
// is lost, clusterID is empty, and the lineage may be of any cluster.
func decodeLineage(data []byte, clusterID string) *kvv1.Lineage {
	l := new(kvv1.Lineage)
	if proto.Unmarshal(data, l) != nil || (clusterID != "" && l.GetClusterId() != clusterID) {
		return nil
	}
	return l
}

func hasMember(members []*kvv1.LineageMember, serverID string) bool {
	return slices.ContainsFunc(members, func(m *kvv1.LineageMember) bool { return m.GetId() == serverID })
}

// KnownMembers returns the newest members that any part of a damaged directory names. It reads the whole log, skips
// what it cannot read, and changes nothing.
func (d *Dir) KnownMembers() []*kvv1.LineageMember {
	id, _ := d.Identity()
	s, _ := d.readStores(Options{})
	defer s.Close()
	members, held := s.lastMembers()
	summary := decodeLineage(s.Lineage.Summary(), id.ClusterID)
	last := lineage.Last(summary)
	mayBeNewer := last.Index > held.Index || last.Term > held.Term
	switch {
	case id.ClusterID != "" && last.Index > held.Index:
		members = summary.GetMembers()
	case mayBeNewer && len(summary.GetMembers()) > 1:
		// Without an identity, the lineage may be another cluster's. And if only its term is higher, some part is from
		// before a recovery. So the lineage may add members, but must hide none.
		for _, m := range summary.GetMembers() {
			if !hasMember(members, m.GetId()) {
				members = append(members, m)
			}
		}
	}
	if hasMember(members, id.serverID()) {
		return members
	}
	for _, peer := range id.SeedPeers { // all that is left is from before this member joined
		if !hasMember(members, peer.ID) {
			members = append(members, &kvv1.LineageMember{Id: peer.ID, Address: peer.Address, Voter: true})
		}
	}
	return members
}

// lastMembers returns the last configuration of the log or the newest snapshot, and an entry at which it held.
func (s *Stores) lastMembers() (members []*kvv1.LineageMember, held lineage.Entry) {
	snapshot, _ := s.Snapshots.Newest()
	configuration, held := snapshot.Configuration, lineage.Entry{Index: snapshot.Index, Term: snapshot.Term}
	var entry raft.Log
	for i := s.Log.last(); i > snapshot.Index && s.Log.GetOutline(i, &entry) == nil; i-- {
		if entry.Type == raft.LogConfiguration {
			configuration, held = raft.DecodeConfiguration(entry.Data), lineage.Entry{Index: i, Term: entry.Term}
			break
		}
	}
	for _, server := range configuration.Servers {
		members = append(members, &kvv1.LineageMember{
			Id: string(server.ID), Address: string(server.Address), Voter: server.Suffrage == raft.Voter,
		})
	}
	return members, held
}
