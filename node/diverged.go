package node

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

// markDiverged keeps the node from starting again.
func (n *Node) markDiverged(why error) {
	if err := n.dir.WriteFile(divergedFile, []byte(why.Error()+"\n")); err != nil {
		n.cfg.Logger.Error("cannot mark the data directory: copy it before the node starts again", "error", err)
	}
}

// checkDiverged returns consensus.ErrDiverged, with the operator's choices, if a directory is marked.
func checkDiverged(dir *storage.Dir) error {
	if _, err := dir.ReadFile(divergedFile); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return fmt.Errorf("%w by the cluster, and %s may have the only copy of them, so this member does not start: "+
		"to save them, make it a cluster of its own with kv recover, and back that up; "+
		"to return to the cluster, remove this member from it and join with a new data directory", consensus.ErrDiverged, dir.Path())
}
