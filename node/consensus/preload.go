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
	result chan *fsm.Loaded // has one value, nil after an error, and is then closed
}

// StartPreload begins to read the newest snapshot in a directory whose stores are not open yet. The caller must call
// Close.
func StartPreload(dir *storage.Dir) *Preload {
	id, file := dir.PeekSnapshot()
	if file == nil {
		return nil
	}
	p := &Preload{id: id, file: file, result: make(chan *fsm.Loaded, 1)}
	go func() {
		defer close(p.result)
		loaded, _ := fsm.Load(file)
		p.result <- loaded
	}()
	return p
}

// take waits for the state of a snapshot, and gives it away. It returns nil if p does not have that state.
func (p *Preload) take(id string) *fsm.Loaded {
	if p == nil || p.id != id {
		p.Close() // or the memory would hold two states
		return nil
	}
	return <-p.result
}

// Close ends the reading, and drops a state that Start has not taken. It is idempotent.
func (p *Preload) Close() {
	if p == nil {
		return
	}
	p.file.Close() // the next read fails
	<-p.result
}
