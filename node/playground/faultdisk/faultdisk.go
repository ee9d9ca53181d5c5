// Package faultdisk is a disk with faults for one node: it is slow, it fails, it is full, it lies, and after
// a power cut it has only what was synced. It sees the changes that the node makes through a
// storage.DiskHook, and decides by itself what a sync made durable, whatever the node's stores
// believe.
package faultdisk

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"kv/internal/wait"
	"kv/node/storage"
)

// ErrOff is the error of every change after a power cut.
var ErrOff = errors.New("simulated power cut")

// Disk is the disk of one node, over all runs of the node. Its methods are safe for concurrent use.
type Disk struct {
	trash string // directory on the same file system, for files that a power cut may restore

	mu     sync.Mutex
	idle   *sync.Cond       // of mu; pending has become 0
	delay  time.Duration    // guarded by mu; how much longer a sync takes
	broken error            // guarded by mu; the error of every change, nil if the disk works
	lying  bool             // guarded by mu; a sync makes nothing durable
	files  map[string]*file // guarded by mu; those with changes that are not durable, by path
	names  []*nameChange    // guarded by mu; those that are not durable, oldest first
	// pending is the number of changes that have begun and not ended; guarded by mu.
	pending int
	serial  int // guarded by mu; for names in trash
}

// New returns a disk whose content is durable. It keeps the files that a power cut may restore in the
// directory trash, which it creates when necessary. The directory must be on the file system of the
// node's files, and be used for nothing else.
func New(trash string) *Disk {
	d := &Disk{trash: trash, files: make(map[string]*file)}
	d.idle = sync.NewCond(&d.mu)
	return d
}

// Slow makes each sync take longer by a time; 0 ends that.
func (d *Disk) Slow(by time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.delay = by
}

// Fail makes every change fail with err from now on; nil repairs the disk.
func (d *Disk) Fail(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.broken = err
}

// Lie makes each sync that begins from now on succeed without making anything durable, so that a power cut takes the
// disk back to this moment. Lie(false) ends that, and makes all changes durable.
func (d *Disk) Lie(lying bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.lying && !lying {
		d.flush()
	}
	d.lying = lying
}

// flush makes all changes durable. Unlike forget, it may be called while the node runs.
func (d *Disk) flush() {
	for _, f := range d.files {
		f.pending, f.doomed = nil, false
	}
	for _, c := range slices.Clone(d.names) {
		c.flushed = true
		if c.done {
			d.drop(c)
		}
	}
}

// Power is the power of one run of the node.
type Power struct {
	disk *Disk
	// await returns true at once unless the node is paused, and false if quit is closed before it
	// resumes.
	await func(quit <-chan struct{}) bool
	off   chan struct{} // closed by Cut, with the disk's mu held
	once  sync.Once
}

// On gives power to a run of the node. Each change waits for await, which returns true once it may
// be made, or false once its argument is closed; with a nil await no change waits.
func (d *Disk) On(await func(quit <-chan struct{}) bool) *Power {
	if await == nil {
		await = func(<-chan struct{}) bool { return true }
	}
	return &Power{disk: d, await: await, off: make(chan struct{})}
}

// Cut ends the power: from now on no change and no sync of this run succeeds, not even one that has
// begun. Lose then discards what was not synced.
func (p *Power) Cut() {
	p.disk.mu.Lock()
	defer p.disk.mu.Unlock()
	p.once.Do(func() { close(p.off) })
}

// Hook is the storage.DiskHook of this run.
func (p *Power) Hook(op storage.DiskOp) (done func(error) error, err error) {
	if !p.await(p.off) {
		return nil, ErrOff
	}
	d := p.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	if wait.IsClosed(p.off) {
		return nil, ErrOff
	}
	if d.broken != nil {
		return nil, d.broken
	}
	ended, err := d.begin(op)
	if err != nil {
		return nil, fmt.Errorf("simulate disk: %w", err)
	}
	d.pending++
	return func(err error) error { return p.end(op.Kind, ended, err) }, nil
}

// end ends a change. A sync that ends after the power cut has made nothing durable, and fails.
func (p *Power) end(kind storage.OpKind, ended func(error), err error) error {
	if kind == storage.Sync {
		p.delay()
	}
	p.await(p.off)
	d := p.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	off := wait.IsClosed(p.off)
	if !off || kind != storage.Sync {
		ended(err)
	}
	if d.pending--; d.pending == 0 {
		d.idle.Broadcast()
	}
	if off {
		return ErrOff
	}
	return err
}

// delay waits for as long as the disk is slow.
func (p *Power) delay() {
	p.disk.mu.Lock()
	delay := p.disk.delay
	p.disk.mu.Unlock()
	if delay <= 0 {
		return
	}
	select {
	case <-time.After(delay):
	case <-p.off:
	}
}

// Lose discards everything that was never synced, as a power cut does. The node must have ended;
// Lose waits for its pending changes.
func (d *Disk) Lose() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for d.pending > 0 {
		d.idle.Wait()
	}
	var err error
	for _, f := range d.files {
		err = errors.Join(err, f.revert())
	}
	for _, c := range slices.Backward(d.names) {
		err = errors.Join(err, c.undo())
	}
	if err != nil {
		return fmt.Errorf("discard unsynced writes: %w", err)
	}
	return d.forget()
}

// Forget makes everything durable, and deletes the files in the trash.
func (d *Disk) Forget() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.forget()
}

func (d *Disk) forget() error {
	clear(d.files)
	d.names = nil
	return removeAll(d.trash)
}
