package safeguard

import (
	"errors"
	"fmt"
	"io/fs"

	"kv/node/consensus"
	"kv/node/storage"
)

// divergedFile marks the data directory of a member that has stopped with consensus.ErrDiverged, and has the text of
// that error. After a restart the member would no longer know which entries it had applied, and would let the leader
// overwrite them.
const divergedFile = "DIVERGED"

// MarkDiverged keeps the member in a directory from starting again.
func MarkDiverged(dir *storage.Dir, why error) error {
	return dir.WriteFile(divergedFile, []byte(why.Error()+"\n"))
}

// ClearDiverged removes the mark, if there is one.
func ClearDiverged(dir *storage.Dir) error { return dir.RemoveFile(divergedFile) }

// CheckDiverged returns consensus.ErrDiverged, with the operator's choices, if a directory is marked.
func CheckDiverged(dir *storage.Dir) error {
	if _, err := dir.ReadFile(divergedFile); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return fmt.Errorf("%w by the cluster, and %s may have the only copy of them, so this member does not start: "+
		"to save them, make it a cluster of its own with kv recover, and back that up; "+
		"to return to the cluster, remove this member from it and join with a new data directory", consensus.ErrDiverged, dir.Path())
}
