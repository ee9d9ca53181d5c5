package consensus

import (
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"kv/node/fsm"
	"kv/node/lineage"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
)

// Survivor is what one member has on disk of a cluster that may have lost its majority.
type Survivor struct {
	// LastIndex and LastTerm are of the last log entry. LastTime is when the leader proposed it,
	// zero if unknown.
	LastIndex, LastTerm uint64
	LastTime            time.Time
	// Servers is the latest configuration, which may not be committed.
	Servers []Server
	// State has all entries applied, also those that may not be committed.
	State *fsm.Machine
	// Succession may be set before Recover. It is an encoded kvv1.Lineage with the ID of the new cluster, its
	// predecessors, and the members that are given up. It becomes the extension of the new cluster's first
	// configuration entry, so that each later member gets it with the log.
	// Older releases store and send an extension without reading it.
	Succession []byte

	stores *storage.Stores
}

// ReadSurvivor reads the stores of a member that does not run. It fails if a part is damaged. The
// stores must stay open until after Recover.
func ReadSurvivor(stores *storage.Stores) (*Survivor, error) {
	s := &Survivor{State: fsm.New(fsm.Options{Migrated: stores.Migrated}), stores: stores}
	if err := stores.Snapshots.Restore(s.State.Restore); err != nil {
		return nil, err
	}
	snapshot, _ := stores.Snapshots.Newest()
	s.LastIndex, s.LastTerm, s.Servers = snapshot.Index, snapshot.Term, serversOf(snapshot.Configuration)
	last, err := stores.Log.LastIndex()
	for err == nil && s.LastIndex < last {
		err = s.apply(s.LastIndex + 1)
	}
	if err != nil {
		return nil, fmt.Errorf("read log: %w", err)
	}
	return s, nil
}

func (s *Survivor) apply(index uint64) error {
	var entry raft.Log
	if err := s.stores.Log.GetLog(index, &entry); err != nil {
		return err
	}
	s.LastIndex, s.LastTerm, s.LastTime = entry.Index, entry.Term, entry.AppendedAt
	if entry.Type == raft.LogConfiguration {
		s.Servers = serversOf(raft.DecodeConfiguration(entry.Data))
	}
	s.State.Apply(&entry)
	return s.State.Err()
}

// Predecessors returns the clusters that the survivor's cluster, which has an ID, has replaced.
func (s *Survivor) Predecessors(clusterID string) []*kvv1.Predecessor {
	k := loadLineage(s.stores, clusterID, slog.New(slog.DiscardHandler))
	k.readLog(s.LastIndex)
	return k.record.Get().GetPredecessors()
}

// Recover makes the member with an ID the only one of a new cluster. It applies commands to State
// that name the cluster, let its revision jump, remove the other members and clear the mark of a learner,
// and stores State as a snapshot with a configuration of one voter. The cluster gets the newest version,
// whose format the data directory must have. Recover may be repeated after a crash.
//
// The jump depends on the clock, which no log entry can express (see fsm.Machine.SkipRevisions), so
// no member may replay the old log. The snapshot ends after the log does, so it replaces the whole
// log at the moment at which it is stored, also if the process crashes before it deletes the log.
//
// The library's RecoverCluster is not used: it ignores the errors of the state machine, and its
// snapshot ends with the log, so the old configuration can stay in force after a crash.
func (s *Survivor) Recover(id, clusterID, clusterName string) error {
	address := id // stands for an unknown address; the member registers its own when it starts
	if i := slices.IndexFunc(s.Servers, func(server Server) bool { return server.ID == id }); i >= 0 {
		address = s.Servers[i].Address
	}
	only := raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(id), Address: raft.ServerAddress(address)}}}
	set := &kvv1.SetClusterCommand{Id: clusterID, Name: clusterName, Version: kvv1.ProtocolVersion, Recovered: true}
	commands := []*kvv1.Command{
		{Op: &kvv1.Command_TermMarker{TermMarker: &kvv1.TermMarkerCommand{}}}, // ends the entries of format 1
		{Op: &kvv1.Command_SetCluster{SetCluster: set}},
	}
	for _, m := range s.State.Members() {
		if ServerID(m.GetName(), m.GetIncarnation()) != id {
			remove := &kvv1.RemoveMemberCommand{Name: m.GetName(), Incarnation: m.GetIncarnation()}
			commands = append(commands, &kvv1.Command{Op: &kvv1.Command_RemoveMember{RemoveMember: remove}})
		} else if m.GetStaysLearner() {
			m.StaysLearner = false
			set := &kvv1.SetMemberCommand{Member: m}
			commands = append(commands, &kvv1.Command{Op: &kvv1.Command_SetMember{SetMember: set}})
		}
	}
	var data []byte
	for _, c := range commands {
		var err error
		if data, err = fsm.AppendCommand(data, c); err != nil {
			return fmt.Errorf("encode command: %w", err)
		}
	}
	known := s.State.Revision()
	if known > fsm.MaxJump {
		return fmt.Errorf("revision %d is too high to continue above it", known)
	}
	term := s.highestTerm() + 1 // no entry of the old cluster has it
	s.State.Apply(&raft.Log{Index: s.LastIndex + 1, Term: term, Type: raft.LogCommand, Data: data})
	if err := s.State.Err(); err != nil {
		return err
	}
	s.State.SkipRevisions(kvv1.ClockJump(known, time.Now()))
	if err := Seed(s.stores, id, address, s.State); err != nil {
		return err
	}
	if err := s.stores.Reconcile(); err != nil {
		return err
	}
	// A snapshot has no extension, so the log begins with the same configuration again, which carries the succession.
	first := &raft.Log{
		Index: s.LastIndex + 2, Term: term, Type: raft.LogConfiguration, AppendedAt: time.Now(),
		Data: raft.EncodeConfiguration(only), Extensions: s.Succession,
	}
	if err := s.stores.Log.StoreLog(first); err != nil {
		return err
	}
	// The entry is committed, because the only voter has it. With this lineage, even the first start notices a log or
	// a snapshot from before the recovery.
	k := loadLineage(s.stores, clusterID, slog.New(slog.DiscardHandler))
	k.readLog(first.Index)
	k.save()
	return nil
}

// highestTerm returns the highest term that any store names. If the vote and the log are lost, only the lineage has it.
func (s *Survivor) highestTerm() uint64 {
	term, _ := s.stores.Vote.GetUint64([]byte("CurrentTerm")) // Seed would return its error
	for _, data := range [][]byte{s.stores.Lineage.Committed(), s.stores.Lineage.Summary()} {
		if stored := new(kvv1.Lineage); proto.Unmarshal(data, stored) == nil {
			term = max(term, lineage.Last(stored).Term)
		}
	}
	return max(term, s.LastTerm)
}
