package etcd

import (
	"errors"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"kv/internal/wait"
	"kv/node/bounds"
	"kv/node/connlimit"
	"kv/node/fsm"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

const (
	// fragmentBytes bounds the events of a fragment. A single event may be larger.
	fragmentBytes = 1 << 20
	// eventBytes is about the memory of an event beside its keys and values.
	eventBytes = 80 + bounds.KeyValue
	// Events wait for their memory from minWaitBytes on. They wait for maxWaitBytes at most, since more may never be free.
	minWaitBytes, maxWaitBytes = 32 << 10, bounds.EtcdResponse / 2
)

var errRevisionTooLarge = errors.New("the events of one revision do not fit into a response: read the keys again")

// pending is the events of a watch that are not sent yet. A revision may delete millions of keys.
type pending struct {
	events  []*mvccpb.Event
	bytes   int    // what they count towards bounds.EtcdResponse
	release func() // of their memory; may be nil
}

func (p *pending) reset() {
	if p.release != nil {
		p.release()
	}
	*p = pending{}
}

// send sends whole revisions. Even fragments wait for that: etcd's client accepts no other response between two.
func (s *watchStream) send(w *watcher, resp *kvv1.WatchResponse) error {
	if err := s.collect(w, resp); err != nil || resp.GetMore() {
		return err
	}
	defer w.pending.reset()
	w.active = true
	for events := w.pending.events; len(events) > 0; {
		n := len(events)
		if w.fragment {
			n = fragmentLength(events)
		}
		if err := s.to.Send(&pb.WatchResponse{Header: s.header(resp.GetHeader()), WatchId: w.id, Events: events[:n], Fragment: n < len(events)}); err != nil {
			return err
		}
		events = events[n:]
	}
	return nil
}

// collect adds changes to the pending events. If those grow too large, it returns ErrCompacted: after that error every
// client reads the keys again, and continues with a later revision.
func (s *watchStream) collect(w *watcher, resp *kvv1.WatchResponse) (err error) {
	p := &w.pending
	if len(p.events) == 0 {
		if p.release, err = s.awaitMemory(s.expectedBytes(resp)); err != nil {
			return err
		}
	}
	for _, c := range resp.GetChanges() {
		event := &mvccpb.Event{Kv: keyValue(c.GetKv()), PrevKv: keyValue(c.GetPrev())}
		if c.GetKind() == kvv1.Change_KIND_DELETE {
			event.Type = mvccpb.Event_DELETE
		}
		if c.GetKv().GetModRevision() == w.compacted { // etcd has lost the previous version, and Kubernetes tests that
			event.PrevKv = nil
		}
		p.events = append(p.events, event)
		p.bytes += memoryOf(event.Kv, event.PrevKv)
		if !w.fragment {
			p.bytes += sizeOf(event.Kv, event.PrevKv)
		}
	}
	if p.bytes > bounds.EtcdResponse {
		return kverr.ErrCompacted.WithRevision(resp.GetHeader().GetRevision() + 1).WithCause(errRevisionTooLarge)
	}
	return s.to.Context().Err()
}

// expectedBytes estimates the memory of the events that begin with a response. If its revision continues, all
// changes of that count.
func (s *watchStream) expectedBytes(resp *kvv1.WatchResponse) (bytes int) {
	if !resp.GetMore() {
		return len(resp.GetChanges()) * eventBytes
	}
	view := s.member.Machine.View()
	defer view.Release()
	revision, withPrev := resp.GetHeader().GetRevision(), resp.GetChanges()[0].GetPrev() != nil
	view.Changes(revision, func(c fsm.Change) bool {
		bytes += eventBytes + len(c.Item.Key)
		if withPrev {
			bytes += bounds.KeyValue + len(c.Item.Key)
		}
		return c.Item.ModRevision == revision && bytes < maxWaitBytes
	})
	return bytes
}

// awaitMemory waits until the member has room for events. The history keeps their changes meanwhile.
func (s *watchStream) awaitMemory(bytes int) (release func(), _ error) {
	if bytes < minWaitBytes {
		return nil, nil
	}
	ctx := s.to.Context()
	for {
		if release, err := connlimit.Reserve(ctx, bytes); err == nil {
			return release, nil
		}
		if !wait.Sleep(ctx, 100*time.Millisecond) {
			return nil, ctx.Err()
		}
	}
}

// fragmentLength returns how many events fit into a fragment, at least one.
func fragmentLength(events []*mvccpb.Event) int {
	size := 0
	for i, event := range events {
		if size += proto.Size(event); size > fragmentBytes && i > 0 {
			return i
		}
	}
	return len(events)
}
