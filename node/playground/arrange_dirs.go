package playground

import (
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/hashicorp/raft"

	"kv/node/fsm"
	"kv/node/members"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
)

// This file writes the data directories of a cluster that has never run, but whose members have given logs. A
// playground starts real nodes on them, so that a student can try a question such as "Who can become leader?".
//
// The logs keep the indexes and terms that were given. So everything that a cluster usually sets up in several entries
// has to fit into entry 1: its name, its quota and its members. The voters cannot be in that entry, because the library
// reads them only from an entry of another type, or from a snapshot. So each member also gets a snapshot of entry 1.
// That makes entry 1 committed, and is the reason why all logs have to share it.

// arrangedCluster is what the directories of all members share.
type arrangedCluster struct {
	ID, Name   string
	Version    uint32
	QuotaBytes uint64
	// Members are all voters. Their addresses are IP addresses with ports.
	Members []*kvv1.Member
	// Term is the current term of all members. None of them has voted in it.
	Term uint64
	// Now is when the entries of Term were appended. Those of each earlier term are a millisecond older.
	Now time.Time
}

// arrangedPut returns what an entry above index 1 stores. For example, entry 7 of term 5 is `put e7 t5`.
func arrangedPut(index, term uint64) (key, value string) {
	return fmt.Sprint("e", index), fmt.Sprint("t", term)
}

// writeDir makes an empty directory that of a member, whose log has entries of these terms.
func (c arrangedCluster) writeDir(path string, member *kvv1.Member, terms []uint64, options storage.Options) error {
	log, err := c.log(terms)
	if err != nil {
		return err
	}
	identity, err := c.identity(member)
	if err != nil {
		return err
	}
	dir, err := storage.OpenDir(path, nil)
	if err != nil {
		return err
	}
	defer dir.Close()
	if err := dir.CreateStores(options); err != nil {
		return err
	}
	if err := errors.Join(dir.SaveIdentity(identity), dir.UseFormatOf(c.Version)); err != nil {
		return err
	}
	stores, err := dir.OpenStores(options)
	if err != nil {
		return err
	}
	defer stores.Close()
	return errors.Join(
		stores.Vote.SetUint64([]byte("CurrentTerm"), c.Term),
		c.storeSnapshot(stores, log[0]),
		stores.Log.StoreLogs(log),
	)
}

func (c arrangedCluster) identity(m *kvv1.Member) (storage.Identity, error) {
	kvAddress, kvErr := netip.ParseAddrPort(m.GetKvAddress())
	raftAddress, raftErr := netip.ParseAddrPort(m.GetRaftAddress())
	return storage.Identity{
		Name: m.GetName(), Incarnation: m.GetIncarnation(), ClusterID: c.ID, ClusterName: c.Name,
		KVPort: int(kvAddress.Port()), RaftPort: int(raftAddress.Port()),
	}, errors.Join(kvErr, raftErr)
}

// log returns the entries of these terms. All copies of an entry have the same bytes and the same time. The guard
// against forks compares those times, and would stop a member whose copy differs.
func (c arrangedCluster) log(terms []uint64) ([]*raft.Log, error) {
	var log []*raft.Log
	for i, term := range terms {
		age := time.Duration(c.Term-term) * time.Millisecond
		entry := &raft.Log{Index: uint64(i + 1), Term: term, Type: raft.LogCommand, AppendedAt: c.Now.Add(-age)}
		for _, command := range c.commands(entry.Index, term) {
			var err error
			entry.Data, err = fsm.AppendCommand(entry.Data, command)
			if err != nil {
				return nil, fmt.Errorf("encode entry %d: %w", entry.Index, err)
			}
		}
		log = append(log, entry)
	}
	return log, nil
}

func (c arrangedCluster) commands(index, term uint64) []*kvv1.Command {
	if index > 1 {
		key, value := arrangedPut(index, term)
		return []*kvv1.Command{{Op: &kvv1.Command_Put{Put: &kvv1.PutRequest{Key: []byte(key), Value: []byte(value)}}}}
	}
	cluster := &kvv1.SetClusterCommand{Id: c.ID, Name: c.Name, Version: c.Version}
	setUp := []*kvv1.Command{
		{Op: &kvv1.Command_SetCluster{SetCluster: cluster}},
		{Op: &kvv1.Command_SetQuota{SetQuota: &kvv1.SetQuotaCommand{Bytes: c.QuotaBytes}}},
	}
	for _, m := range c.Members {
		setUp = append(setUp, &kvv1.Command{Op: &kvv1.Command_SetMember{SetMember: &kvv1.SetMemberCommand{Member: m}}})
	}
	return setUp
}

// storeSnapshot stores the state after the first entry, with all members as voters.
func (c arrangedCluster) storeSnapshot(stores *storage.Stores, first *raft.Log) error {
	state := fsm.New(fsm.Options{})
	state.Apply(first)
	if err := state.Err(); err != nil {
		return err
	}
	var voters raft.Configuration
	for _, m := range c.Members {
		id, address := raft.ServerID(members.ServerID(m)), raft.ServerAddress(m.GetRaftAddress())
		voters.Servers = append(voters.Servers, raft.Server{ID: id, Address: address})
	}
	sink, err := stores.Snapshots.Create(raft.SnapshotVersionMax, first.Index, first.Term, voters, first.Index, nil)
	if err != nil {
		return err
	}
	snapshot := state.TakeSnapshot()
	defer snapshot.Release()
	return snapshot.Persist(sink)
}
