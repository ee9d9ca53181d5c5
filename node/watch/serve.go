package watch

import (
	"context"
	"math"
	"time"

	"kv/node/fsm"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// messageBytes bounds the changes of one response. A single change may be larger.
const messageBytes = 1 << 20

// Serve sends the changes that a request asks for, until ctx ends or send fails, whose
// error it returns. Other errors: ErrCompacted, and ErrStopping after the end of Run.
func (h *Hub) Serve(ctx context.Context, req *kvv1.WatchRequest, send func(*kvv1.WatchResponse) error) error {
	interval := progressInterval(req.GetProgressMs())
	idle := time.NewTimer(interval)
	defer idle.Stop()
	g := h.NewGroup()
	w, before, err := g.Add(req, func(resp *kvv1.WatchResponse) error {
		idle.Reset(interval)
		return send(resp)
	})
	if err != nil {
		return err
	}
	defer g.Remove(w)
	for err = w.respond(nil, before, false); err == nil; {
		progress := false
		select {
		case <-g.wake:
		case <-idle.C:
			progress = h.cfg.Fresh()
			idle.Reset(interval)
		case <-h.done:
			return kverr.ErrStopping
		case <-ctx.Done():
			return ctx.Err()
		}
		changes, complete, lag := h.takeBuffered(w.watcher)
		err = w.deliver(changes, complete, lag, progress)
	}
	return err
}

// progressInterval returns practically forever for 0, which means no progress.
func progressInterval(ms uint64) time.Duration {
	const longest = uint64(math.MaxInt64 / time.Millisecond)
	if ms == 0 {
		ms = longest
	}
	return time.Duration(min(ms, longest)) * time.Millisecond
}

// Watch is the client's side of a watch. Only the goroutine of its Group uses it.
type Watch struct {
	hub     *Hub
	watcher *watcher
	send    func(*kvv1.WatchResponse) error
}

// Progress returns the revision up to which all changes were sent, or 0 as Group.Flush does.
func (w *Watch) Progress() uint64 {
	if !w.hub.cfg.Fresh() {
		return 0
	}
	w.hub.mu.Lock()
	defer w.hub.mu.Unlock()
	if len(w.watcher.buffer) > 0 || w.watcher.lag != (position{}) || w.watcher.next-1 > w.hub.offered {
		return 0
	}
	return w.hub.offered
}

// deliver sends what was taken from the buffer, and part of the history if the watch is behind. With progress, it also
// sends a response without changes.
func (w *Watch) deliver(changes []fsm.Change, complete uint64, lag position, progress bool) error {
	if len(changes) > 0 || progress {
		if err := w.respond(changes, complete, false); err != nil {
			return err
		}
	}
	if lag != (position{}) {
		return w.readHistory(lag)
	}
	return nil
}

// readHistory sends pages of the history until a revision is complete. A receiver that joins the pages of a revision
// then holds one revision for a group, not one for each watch.
func (w *Watch) readHistory(at position) error {
	for {
		view := w.hub.cfg.Machine.View()
		p, err := readPage(view, &w.watcher.filter, at, messageBytes)
		view.Release() // a slow receiver must not keep old versions in memory
		if err == nil && len(p.changes) > 0 {
			err = w.respond(p.changes, p.complete, p.next.offset > 0)
		}
		if err != nil {
			return err
		}
		if at = p.next; at.offset == 0 {
			w.hub.resume(w.watcher, at)
			return nil
		}
	}
}

func (w *Watch) respond(changes []fsm.Change, complete uint64, more bool) error {
	resp := &kvv1.WatchResponse{Header: w.hub.cfg.Header(complete), More: more}
	for _, c := range changes {
		resp.Changes = append(resp.Changes, w.watcher.filter.message(c))
	}
	return w.send(resp)
}
