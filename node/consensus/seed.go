package consensus

import (
	"github.com/hashicorp/raft"

	"kv/node/fsm"
	"kv/node/storage"
)

// Seed makes stores those of the only member of a new cluster that begins with a state, such as that of
// fsm.FromBackup. The state becomes a snapshot in place of the log's first entries, so each further member receives all
// of it before it applies anything. The log must be empty, or end before the last index of the state. After an error or
// a crash, stores that were empty must be discarded.
func Seed(stores *storage.Stores, id, address string, state *fsm.Machine) error {
	index, term := state.Applied()
	if err := stores.Vote.SetUint64([]byte("CurrentTerm"), term); err != nil {
		return err
	}
	only := raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(id), Address: raft.ServerAddress(address)}}}
	sink, err := stores.Snapshots.Create(raft.SnapshotVersionMax, index, term, only, index, nil)
	if err != nil {
		return err
	}
	snapshot := state.TakeSnapshot()
	defer snapshot.Release()
	return snapshot.Persist(sink)
}
