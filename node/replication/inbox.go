package replication

import (
	"bytes"
	"context"

	"golang.org/x/sync/semaphore"
	"google.golang.org/protobuf/proto"

	kvv1 "kv/proto/kv/v1"
)

// Inbox holds the appends of a pipeline that a follower has read ahead of Raft. Those that have arrived during an fsync
// become one and share its answer. With an fsync for each, they would queue up at a disk that is slower than the leader's.
// Its bounds do not rely on those of the sender.
type Inbox struct {
	maxBytes int
	room     *semaphore.Weighted // bytes
	arrived  chan *kvv1.AppendEntriesRequest
	ended    error                      // why no more arrive; set before arrived is closed
	next     *kvv1.AppendEntriesRequest // taken from arrived, but did not continue the append before it
}

// NewInbox returns an inbox for up to maxBytes of appends, or one of any size.
func NewInbox(maxBytes int) *Inbox {
	return &Inbox{maxBytes: maxBytes, room: semaphore.NewWeighted(int64(maxBytes)), arrived: make(chan *kvv1.AppendEntriesRequest, maxPipelined)}
}

func (in *Inbox) weight(r *kvv1.AppendEntriesRequest) int64 {
	return int64(min(proto.Size(r), in.maxBytes))
}

// Fill receives appends while there is room, until receive fails or ctx ends.
func (in *Inbox) Fill(ctx context.Context, receive func() (*kvv1.AppendEntriesRequest, error)) {
	defer close(in.arrived)
	for {
		var r *kvv1.AppendEntriesRequest
		if r, in.ended = receive(); in.ended != nil {
			return
		}
		if in.ended = in.room.Acquire(ctx, in.weight(r)); in.ended != nil {
			return
		}
		select {
		case in.arrived <- r:
		case <-ctx.Done():
			in.ended = ctx.Err()
			return
		}
	}
}

// Take waits for an append, and returns it merged with those that have arrived behind it and continue it. count is how
// many they were.
func (in *Inbox) Take() (merged *kvv1.AppendEntriesRequest, count int, err error) {
	if merged, in.next = in.next, nil; merged == nil {
		merged = <-in.arrived
	}
	if merged == nil {
		return nil, 0, in.ended
	}
	count, weight := 1, in.weight(merged)
	for range len(in.arrived) {
		r := <-in.arrived
		if !continues(merged, r) {
			in.next = r
			break
		}
		count, weight = count+1, weight+in.weight(r)
		merged.Entries = append(merged.Entries, r.GetEntries()...)
		merged.LeaderCommitIndex = max(merged.GetLeaderCommitIndex(), r.GetLeaderCommitIndex())
	}
	in.room.Release(weight)
	return merged, count, nil
}

// continues reports whether an append begins where another of the same leader ends.
func continues(first, next *kvv1.AppendEntriesRequest) bool {
	index, term := lastEntry(first)
	return next.GetTerm() == first.GetTerm() && bytes.Equal(next.GetCaller().GetId(), first.GetCaller().GetId()) &&
		next.GetPrevLogIndex() == index && next.GetPrevLogTerm() == term
}
