package replication

import (
	"fmt"

	"github.com/hashicorp/raft"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Raft trusts its peers. It panics on some messages that no correct peer sends, and others would stop the cluster for
// good. The checks below refuse them: a message may be damaged or forged.

// maxTermJump is how far a term may exceed all that this node has seen. An election raises it by one. Above a term near
// 2^64 there is no next one, and the cluster could never elect a leader again.
const maxTermJump = 1 << 32

func (r *Replicator) checkTerm(term uint64) error {
	if seen := max(r.Term(), r.highest.Load()); term > seen && term-seen > maxTermJump {
		return kverr.ErrInvalid.Withf("invalid term %d: the highest term so far is %d", term, seen)
	}
	return nil
}

// checkAppend refuses entries that are not the log's continuation after the previous entry. Raft would remove its own
// entries from a conflict on, store the new ones with a gap, and panic when it applies them.
func (r *Replicator) checkAppend(in *kvv1.AppendEntriesRequest) error {
	if err := r.checkTerm(in.GetTerm()); err != nil {
		return err
	}
	index, term := in.GetPrevLogIndex(), in.GetPrevLogTerm()
	for _, e := range in.GetEntries() {
		index++
		switch {
		case e.GetIndex() != index || index == 0:
			return kverr.ErrInvalid.Withf("entry %d follows entry %d", e.GetIndex(), index-1)
		case e.GetTerm() < term || e.GetTerm() > in.GetTerm():
			return kverr.ErrInvalid.Withf("entry %d has term %d, after term %d and in a message of term %d", index, e.GetTerm(), term, in.GetTerm())
		}
		term = e.GetTerm()
		if err := checkEntry(e); err != nil {
			return err
		}
	}
	return nil
}

// checkEntry refuses types of entries that no kv node writes; Raft panics on unknown ones when it applies them.
func checkEntry(e *kvv1.Entry) error {
	switch t := raft.LogType(e.GetType()); {
	case e.GetType() > uint32(raft.LogConfiguration), t == raft.LogAddPeerDeprecated, t == raft.LogRemovePeerDeprecated:
		return kverr.ErrInvalid.Withf("entry %d has an unknown type, %d", e.GetIndex(), e.GetType())
	case t == raft.LogConfiguration:
		if err := checkConfiguration(e.GetData()); err != nil {
			return kverr.ErrInvalid.Withf("entry %d: %v", e.GetIndex(), err)
		}
	}
	return nil
}

func (r *Replicator) checkSnapshot(h *kvv1.SnapshotHeader) error {
	if err := r.checkTerm(h.GetTerm()); err != nil {
		return err
	}
	switch {
	case h.GetSize() < 0:
		return kverr.ErrInvalid.Withf("invalid snapshot size %d", h.GetSize())
	case h.GetSnapshotVersion() != uint32(raft.SnapshotVersionMax):
		return kverr.ErrInvalid.Withf("invalid snapshot version %d", h.GetSnapshotVersion())
	case h.GetLastLogTerm() > h.GetTerm() || h.GetConfigurationIndex() > h.GetLastLogIndex():
		return kverr.ErrInvalid.Withf("the snapshot of term %d ends with entry %d of term %d and has the configuration of entry %d",
			h.GetTerm(), h.GetLastLogIndex(), h.GetLastLogTerm(), h.GetConfigurationIndex())
	}
	if err := checkConfiguration(h.GetConfiguration()); err != nil {
		return kverr.ErrInvalid.Withf("snapshot header: %v", err)
	}
	return nil
}

// checkConfiguration refuses what the library cannot decode, where its own decoder panics, and a configuration without
// voters, with which Raft grants every vote.
func checkConfiguration(b []byte) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("decode configuration: %v", r)
		}
	}()
	for _, s := range raft.DecodeConfiguration(b).Servers {
		if s.Suffrage == raft.Voter {
			return nil
		}
	}
	return fmt.Errorf("the configuration has no voters")
}
