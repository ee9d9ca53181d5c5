package transport

import (
	"fmt"
	"unicode/utf8"

	"github.com/hashicorp/raft"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Raft trusts its peers. It panics on some messages that no correct peer sends, and others would stop the cluster for
// good. The checks below refuse them: a message may be damaged or forged.

// maxAddress is longer than any ID and address together, and short enough for the vote file, which has those of a candidate.
const maxAddress = 400

// checkCaller refuses a caller without a readable name or address. Both are stored with votes and shown in events.
func checkCaller(c *kvv1.Caller) error {
	id, addr := string(c.GetId()), string(c.GetAddr())
	if !printable(id) || addr == "" || !utf8.ValidString(addr) || len(id)+len(addr) > maxAddress {
		return kverr.ErrInvalid.Withf("invalid caller %q at %q", id, addr)
	}
	return nil
}

// maxTermJump is how far a term may exceed all that this node has seen. An election raises it by one. Above a term near
// 2^64 there is no next one, and the cluster could never elect a leader again.
const maxTermJump = 1 << 32

func (t *Transport) checkTerm(term uint64) error {
	own, _ := t.cfg.Leader()
	if seen := max(own, t.highest.Load()); term > seen && term-seen > maxTermJump {
		return kverr.ErrInvalid.Withf("invalid term %d: the highest term so far is %d", term, seen)
	}
	return nil
}

// checkAppend refuses entries that are not the log's continuation after the previous entry. Raft would remove its own
// entries from a conflict on, store the new ones with a gap, and panic when it applies them.
func (t *Transport) checkAppend(r *kvv1.AppendEntriesRequest) error {
	if err := checkCaller(r.GetCaller()); err != nil {
		return err
	}
	if err := t.checkTerm(r.GetTerm()); err != nil {
		return err
	}
	index, term := r.GetPrevLogIndex(), r.GetPrevLogTerm()
	for _, e := range r.GetEntries() {
		index++
		switch {
		case e.GetIndex() != index || index == 0:
			return kverr.ErrInvalid.Withf("entry %d follows entry %d", e.GetIndex(), index-1)
		case e.GetTerm() < term || e.GetTerm() > r.GetTerm():
			return kverr.ErrInvalid.Withf("entry %d has term %d, after term %d and in a message of term %d", index, e.GetTerm(), term, r.GetTerm())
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

func (t *Transport) checkSnapshot(h *kvv1.SnapshotHeader) error {
	if err := checkCaller(h.GetCaller()); err != nil {
		return err
	}
	if err := t.checkTerm(h.GetTerm()); err != nil {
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
