package replication

import (
	"context"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	kvv1 "kv/proto/kv/v1"
)

func appendOf(term, previous uint64, entries, bytes int) *kvv1.AppendEntriesRequest {
	r := &kvv1.AppendEntriesRequest{Term: term, PrevLogIndex: previous, PrevLogTerm: term, LeaderCommitIndex: previous}
	for i := range uint64(entries) {
		r.Entries = append(r.Entries, &kvv1.Entry{Index: previous + 1 + i, Term: term, Data: make([]byte, bytes)})
	}
	return r
}

// However much a leader sends, the follower reads only so far ahead of its Raft.
func TestInboxIsBounded(t *testing.T) {
	t.Parallel()
	for bytes, want := range map[int]int{1: maxPipelined + 1, 300 << 10: 4, 5 << 20: 2} {
		synctest.Test(t, func(t *testing.T) {
			var received atomic.Int64
			in := NewInbox(1 << 20)
			go in.Fill(t.Context(), func() (*kvv1.AppendEntriesRequest, error) {
				return appendOf(2, uint64(received.Add(1)), 1, bytes), nil
			})
			synctest.Wait()
			if got := received.Load(); got != int64(want) {
				t.Errorf("%d appends of %d bytes were read, not %d", got, bytes, want)
			}
			if merged, count, _ := in.Take(); count < want-1 || len(merged.GetEntries()) != count {
				t.Errorf("%d appends became one of %d entries", count, len(merged.GetEntries()))
			}
		})
	}
}

// FuzzInbox: each append gets one answer, each entry is passed on once and in order, and a merged append continues the
// log if its parts do.
func FuzzInbox(f *testing.F) {
	f.Add([]byte{1, 2, 1, 0, 5, 1, 9, 2, 3, 131, 1})
	f.Fuzz(func(t *testing.T, steps []byte) {
		var requests []*kvv1.AppendEntriesRequest
		var want []*kvv1.Entry
		term, previous := uint64(1), uint64(0)
		for _, step := range steps { // the number of entries, a gap, a new term, and the size
			term, previous = term+uint64(step>>3&1), previous+uint64(step>>2&1)
			r := appendOf(term, previous, int(step&3), int(step>>4)*100)
			requests, want, previous = append(requests, r), append(want, r.GetEntries()...), previous+uint64(step&3)
		}
		in := NewInbox(2000)
		var filling sync.WaitGroup
		defer filling.Wait()
		filling.Go(func() {
			in.Fill(context.Background(), func() (r *kvv1.AppendEntriesRequest, err error) {
				if len(requests) == 0 {
					return nil, io.EOF
				}
				r, requests = requests[0], requests[1:]
				return r, nil
			})
		})
		var got []*kvv1.Entry
		answers := 0
		for merged, count, err := in.Take(); err == nil; merged, count, err = in.Take() {
			for i, e := range merged.GetEntries() {
				if e.GetIndex() != merged.GetPrevLogIndex()+1+uint64(i) || e.GetTerm() != merged.GetTerm() {
					t.Errorf("%v does not belong into the append after %d", e, merged.GetPrevLogIndex())
				}
			}
			got, answers = append(got, merged.GetEntries()...), answers+count
		}
		if answers != len(steps) || !slices.Equal(got, want) {
			t.Errorf("%d answers to %d appends, %d of %d entries", answers, len(steps), len(got), len(want))
		}
	})
}

// Merged appends share one answer, and Raft checks only the term, the leader and the previous entry of the first.
func TestOnlyAContinuationIsMerged(t *testing.T) {
	t.Parallel()
	for difference, change := range map[string]func(*kvv1.AppendEntriesRequest){
		"term":           func(r *kvv1.AppendEntriesRequest) { r.Term++ },
		"leader":         func(r *kvv1.AppendEntriesRequest) { r.Caller = caller },
		"previous index": func(r *kvv1.AppendEntriesRequest) { r.PrevLogIndex++ },
		"previous term":  func(r *kvv1.AppendEntriesRequest) { r.PrevLogTerm-- },
	} {
		first, next := appendOf(2, 1, 1, 0), appendOf(2, 2, 1, 0)
		if !continues(first, next) {
			t.Fatal("a continuation is not merged")
		}
		change(next)
		if continues(first, next) {
			t.Errorf("an append with another %s shares the answer of the one before it", difference)
		}
	}
}
