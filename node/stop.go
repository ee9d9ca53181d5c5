package node

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"kv/node/consensus"
	"kv/node/diag"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

const (
	// portsTimeout bounds how long a node whose disk hangs waits for its ports to close. Calls in flight
	// have less time to end.
	portsTimeout = 2 * time.Second
	// closeTimeout bounds how long Stop waits after its ctx has ended.
	closeTimeout = 3 * time.Second
)

// Stop transfers leadership, completes the calls in flight and closes the node. When ctx ends, it closes the
// node at once. It returns at most 3 s after the end of ctx, even if the disk hangs. It may be called again.
func (n *Node) Stop(ctx context.Context) {
	go n.end(&kvv1.Event{Cause: kvv1.Event_CAUSE_SHUT_DOWN}, func(m *member) { // it may have to wait for an earlier end
		// The calls in flight need Raft, and a leader that stays.
		m.consensus.Resign(ctx)
		n.closeClients()
		m.stop(ctx)
	})
	select {
	case <-n.ended:
		return
	case <-ctx.Done():
	}
	select {
	case <-n.ended:
	case <-time.After(closeTimeout):
		n.cfg.Logger.Warn("stopped without waiting for the disk")
	}
}

// Kill closes the node at once, without a transfer of leadership. It is as close to kill -9 as a process can
// do to itself.
func (n *Node) Kill() {
	go n.end(&kvv1.Event{Cause: kvv1.Event_CAUSE_KILLED}, func(m *member) { m.close() })
	<-n.ended
}

// fail stops the node because of err, which Err returns. It does not wait for that. Only the first error counts.
func (n *Node) fail(err error) {
	if errors.Is(err, consensus.ErrDiverged) { // also while the node stops for another reason
		if err := n.mark.Stop(err); err != nil {
			n.cfg.Logger.Error("cannot mark the data directory: copy it before the node starts again", "error", err)
		}
		err = n.mark.Stopped()
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.err != nil || n.ctx.Err() != nil {
		return
	}
	n.err = err
	go n.end(&kvv1.Event{Failure: diag.Failure(err)}, func(m *member) {
		if errors.Is(err, consensus.ErrStalled) {
			n.closePorts(m)
		}
		m.close()
	})
}

// failDisk is fail for an error of the disk.
func (n *Node) failDisk(err error) {
	if errors.Is(err, storage.ErrCorrupt) {
		err = fmt.Errorf("%w; delete nothing, and see %s", err, recoveryPage)
	}
	n.fail(fmt.Errorf("disk: %w", err))
}

// end closes everything once. closeMember closes the member if there is one, and why has the cause or the
// failure.
func (n *Node) end(why *kvv1.Event, closeMember func(*member)) {
	n.ending.Do(func() {
		why.Kind = kvv1.Event_KIND_STOPPED
		n.cfg.Events.Add(why)
		n.cancel()
		n.joining.Lock() // a join in progress ends with n.ctx
		m, stopRefusing := n.member.Load(), n.stopRefusing
		n.joining.Unlock() // later ones see that it has ended, and are waited for below
		n.server.SetServing(false)
		if m != nil {
			closeMember(m)
		} else {
			stopRefusing()
			n.raftListener.Close()
		}
		n.noteRemoved()
		n.closeClients()
		n.loops.Wait()
		n.dir.Close()
		n.stopLog()
		n.done()
	})
}

// closePorts closes both ports and then Done, without waiting for a disk that hangs. Requests that wait for
// the disk may still be in flight after portsTimeout, but their connections are closed.
func (n *Node) closePorts(m *member) {
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		var ports sync.WaitGroup
		ports.Go(m.disconnect)
		ports.Go(n.closeClients)
		ports.Wait()
	}()
	select {
	case <-closed:
	case <-time.After(portsTimeout):
	}
	n.done()
}

// closeClients closes the client port. Calls in flight have a second to end.
func (n *Node) closeClients() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	n.server.Shutdown(ctx)
}

// noteRemoved saves in the data directory that the member was removed.
func (n *Node) noteRemoved() {
	if !errors.Is(n.Err(), kverr.ErrRemoved) {
		return
	}
	id := n.identity()
	id.Removed = true
	if err := errors.Join(n.saveIdentity(id), markRemoved(n.dir)); err != nil {
		n.cfg.Logger.Error("cannot record that this node was removed", "error", err)
	}
}

// removedFile exists in the data directory of a removed member. It is for an init system, which cannot tell from the exit
// code that a restart is in vain. The node goes by its identity.
const removedFile = "REMOVED"

func markRemoved(dir *storage.Dir) error {
	return dir.WriteFile(removedFile, []byte("This member was removed from its cluster.\n"))
}

func removedError(name, dir string) error {
	return kverr.ErrRemoved.Withf("node %q was removed from its cluster: to use it again, start it with -join or "+
		"-peers, and with a new data directory instead of %s; if no other member has the data, save it with kv recover",
		name, dir)
}
