package safeguard

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"kv/node/consensus"
	"kv/node/storage"
)

// divergedFile marks the data directory of a member that has stopped with consensus.ErrDiverged, and has the text of
// that error. The proof came from another member, which may be down at the next start.
const divergedFile = "DIVERGED"

// divergedError is a consensus.ErrDiverged with a text of its own.
type divergedError string

func (e divergedError) Error() string { return string(e) }
func (e divergedError) Unwrap() error { return consensus.ErrDiverged }

// Diverged returns the consensus.ErrDiverged of a member that has stopped for a cause, with the operator's choices.
func Diverged(dir *storage.Dir, cause string) error {
	return divergedError(fmt.Sprintf("%s. This member does not start again, and keeps its data in %s, which may have "+
		"the only copy of some writes. To save them, make it a cluster of its own with kv recover, and back that up. "+
		"To return to the cluster, remove this member if the cluster still lists it, and join with a new data "+
		"directory", cause, dir.Path()))
}

// ForgotAdmission returns the consensus.ErrDiverged of a member that is shown an admission that it has signed itself,
// for an entry that its log lacks.
func ForgotAdmission(index uint64, serverID string) error {
	return divergedError(fmt.Sprintf("this member has lost log entries: it has added the member %q at index %d, but "+
		"its log lacks that entry, so its data directory is an old copy", consensus.Name(serverID), index))
}

// MarkDiverged keeps the member in a directory from starting again.
func MarkDiverged(dir *storage.Dir, why error) error {
	return dir.WriteFile(divergedFile, []byte(why.Error()+"\n"))
}

// ClearDiverged removes the mark, if there is one.
func ClearDiverged(dir *storage.Dir) error { return dir.RemoveFile(divergedFile) }

// CheckDiverged returns the result of Diverged if a directory is marked.
func CheckDiverged(dir *storage.Dir) error {
	data, err := dir.ReadFile(divergedFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	cause := strings.TrimSpace(string(data))
	if cause == "" {
		cause = consensus.ErrDiverged.Error()
	}
	return Diverged(dir, cause)
}
