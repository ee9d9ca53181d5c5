package consensus

import (
	"io"

	"kv/node/fsm"
	"kv/node/storage"
)

// Preload reads the newest snapshot of a member that starts, while another processor verifies the log. It only saves
// time: if it fails, Start reads the snapshot again and reports the error. A nil Preload has no snapshot.
type Preload struct {
	id     string
	file   io.Closer
	done   chan struct{} // closed when the reading has ended
	loaded *fsm.Loaded   // nil after an error, and once it is taken
}

// StartPreload begins to read the newest snapshot in a directory whose stores are not open yet. The caller must call
// Close.
func StartPreload(dir *storage.Dir) *Preload {
	id, file := dir.PeekSnapshot()
	if file == nil {
		return nil
	}
	p := &Preload{id: id, file: file, done: make(chan struct{})}
	go func() {
		defer close(p.done)
		p.loaded, _ = fsm.Load(file)
	}()
	return p
}

// verify waits for the state, and returns an error if the newest snapshot cannot be loaded.
func (p *Preload) verify(snapshots *storage.SnapshotStore) error {
	if p != nil {
		if <-p.done; p.loaded != nil {
			return nil
		}
	}
	return snapshots.Restore(func(state io.ReadCloser) error {
		_, err := fsm.Load(state)
		return err
	})
}

// take waits for the state of a snapshot, and gives it away. It returns nil if p does not have that state.
func (p *Preload) take(id string) *fsm.Loaded {
	if p == nil || p.id != id {
		p.Close() // or the memory would hold two states
		return nil
	}
	<-p.done
	loaded := p.loaded
	p.loaded = nil
	return loaded
}

// Close ends the reading, and drops a state that Start has not taken. It is idempotent.
func (p *Preload) Close() {
	if p == nil {
		return
	}
	p.file.Close() // the next read fails
	<-p.done
	p.loaded = nil
}
