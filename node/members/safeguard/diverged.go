package safeguard

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync/atomic"

	"kv/internal/wait"
	"kv/internal/words"
	"kv/node/consensus"
	"kv/node/storage"
	"kv/proto/kverr"
)

// divergedFile marks the data directory of a member that must not serve. The proof came from another member, which may
// be down at the next start. The file has the cause in words. If the member was only given up, a successorLine for
// each successor follows. Older releases do not start with this file, whatever it says.
const divergedFile = "DIVERGED"

// successorLine is the format of a successor in divergedFile.
const successorLine = "successor %q %q\n"

// Mark is the file DIVERGED of a member. It has one of two meanings:
//
//   - The member's log has forked. The member stops, and does not start again (Stop).
//   - `kv recover` has given the member up. The member runs but serves nobody, until the recovery turns out to be that
//     of a copy (GivenUp).
type Mark struct {
	dir  *storage.Dir
	name string // of the member

	mu         wait.Mutex  // held while the file is written
	forked     string      // guarded by mu; the cause if the log has forked, otherwise ""
	successors []successor // guarded by mu

	givenUp atomic.Pointer[kverr.Error] // nil without successors
}

// ReadMark returns the mark of the member with a name. A file that cannot be read stands for a fork.
func ReadMark(dir *storage.Dir, name string) *Mark {
	m := &Mark{dir: dir, name: name}
	data, err := dir.ReadFile(divergedFile)
	if errors.Is(err, fs.ErrNotExist) {
		return m
	}
	var successors []successor
	for line := range strings.Lines(string(data)) {
		var s successor
		if _, err := fmt.Sscanf(line, successorLine, &s.clusterID, &s.survivor); err == nil {
			successors = append(successors, s)
		}
	}
	switch cause := strings.TrimSpace(string(data)); {
	case len(successors) > 0:
		m.remember(successors)
	case cause != "":
		m.forked = cause
	default:
		m.forked = consensus.ErrDiverged.Error()
	}
	return m
}

// IsDiverged reports whether an error is a consensus.ErrDiverged.
func IsDiverged(err error) bool { return errors.Is(err, consensus.ErrDiverged) }

// ClearMark removes the mark of a directory, if there is one.
func ClearMark(dir *storage.Dir) error { return dir.RemoveFile(divergedFile) }

// Stop records that the member must not start again. cause is a consensus.ErrDiverged, and only the first one counts.
// Stopped reports the cause even if the file cannot be written.
func (m *Mark) Stop(cause error) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.forked != "" {
		return nil
	}
	m.forked = cause.Error()
	return m.dir.WriteFile(divergedFile, []byte(m.forked+"\n"))
}

// Stopped returns a consensus.ErrDiverged with the operator's steps if the member must not start again.
func (m *Mark) Stopped() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.forked == "" {
		return nil
	}
	return divergedError(fmt.Sprintf(stoppedText, m.forked, m.name, words.ShellWord(m.dir.Path())))
}

// GivenUp returns ErrClusterMismatch while the member is given up.
func (m *Mark) GivenUp() error {
	if err := m.givenUp.Load(); err != nil {
		return err
	}
	return nil
}

// currentSuccessors returns the clusters that have given the member up.
func (m *Mark) currentSuccessors() []successor {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.successors)
}

// setSuccessors replaces the clusters that have given the member up. That holds for this process even if the file
// cannot be written. The mark of a fork stays as it is.
func (m *Mark) setSuccessors(successors []successor) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.forked != "" {
		return nil
	}
	m.remember(successors)
	if len(successors) == 0 {
		return ClearMark(m.dir)
	}
	text := []byte(m.givenUp.Load().Text + "\n")
	for _, s := range successors {
		text = fmt.Appendf(text, successorLine, s.clusterID, s.survivor)
	}
	return m.dir.WriteFile(divergedFile, text)
}

func (m *Mark) remember(successors []successor) {
	m.successors = successors
	if len(successors) == 0 {
		m.givenUp.Store(nil)
		return
	}
	m.givenUp.Store(givenUpError(m.name, successors[0]))
}
