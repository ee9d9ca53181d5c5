package requestid

import (
	"context"
	"errors"
	"testing"
	"time"

	"pgregory.net/rapid"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// countedSessions have the ids 1, 2, 3…
func countedSessions() *Table {
	s, n := NewTable(), uint64(0)
	s.random = func() uint64 { n++; return n - 1 } // 0, which is no id, comes first
	return s
}

// write begins a write that has to wait for no other.
func (s *Table) write(applied uint64) *ID {
	id := new(ID)
	if err := s.Begin(context.Background(), time.Time{}, applied, id); err != nil {
		panic(err)
	}
	return id
}

func (id *ID) message() *kvv1.RequestID {
	m := new(kvv1.RequestID)
	id.Fill(m)
	return m
}

func TestRequestIDsCountUpAndAcknowledge(t *testing.T) {
	t.Parallel()
	s := countedSessions()
	a, b, c := s.write(7), s.write(8), s.write(9)
	s.End(b)
	if got := c.message(); got.Session != 1 || got.Sequence != 3 || got.Acknowledged != 1 || got.Opened != 7 {
		t.Errorf("%v", got)
	}
	s.End(a)
	d := s.write(9)
	if got := d.message(); got.Sequence != 4 || got.Acknowledged != 3 {
		t.Errorf("%v", got)
	}
	s.End(c)
	s.End(d)
	if got := s.write(9).message(); got.Sequence != 5 || got.Acknowledged != 5 {
		t.Errorf("%v", got)
	}
}

func TestRenewMovesEachWriteOnce(t *testing.T) {
	t.Parallel()
	s := countedSessions()
	a, b := s.write(0), s.write(0)
	s.Renew(a, 50)
	s.Renew(b, 60)
	if got := a.message(); got.Session != 2 || got.Sequence != 1 || got.Opened != 50 {
		t.Errorf("%v", got)
	}
	if got := b.message(); got.Session != 2 || got.Sequence != 2 || got.Opened != 50 {
		t.Errorf("the second of the old session: %v", got)
	}
	if got := s.write(0).message(); got.Session != 2 {
		t.Errorf("a later one: %v", got)
	}
}

func TestHangingWriteDoesNotBlockOthers(t *testing.T) {
	t.Parallel()
	s := countedSessions()
	stuck := s.write(0)
	for range 3 * maxWrites {
		next := s.write(5)
		if got := next.message(); got.Sequence-got.Acknowledged >= maxWrites {
			t.Fatalf("%v is too far ahead", got)
		}
		s.End(next)
	}
	if got := s.write(5).message(); got.Session == stuck.message().Session || got.Opened != 5 {
		t.Errorf("%v", got)
	}
	s.End(stuck)
}

// No two writes have the same ID, and none is acknowledged before it has ended.
func TestRequestIDsAreUnique(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		s := countedSessions()
		type number struct{ session, sequence uint64 }
		used := map[number]bool{}
		var open []*ID
		use := func(id *ID) {
			n := number{id.session.id, id.sequence}
			if used[n] {
				t.Fatalf("%v was used twice", n)
			}
			used[n] = true
		}
		for range rapid.IntRange(1, 200).Draw(t, "steps") {
			i := 0
			if len(open) > 0 {
				i = rapid.IntRange(0, len(open)-1).Draw(t, "which")
			}
			switch rapid.IntRange(0, 3).Draw(t, "what") {
			case 0, 1:
				open = append(open, s.write(0))
				use(open[len(open)-1])
			case 2:
				if len(open) > 0 {
					s.End(open[i])
					open = append(open[:i], open[i+1:]...)
				}
			case 3:
				if len(open) > 0 {
					s.Renew(open[i], 0)
					use(open[i])
				}
			}
			for _, id := range open {
				if m := id.message(); m.Acknowledged > m.Sequence || m.Acknowledged == 0 || m.Session == 0 {
					t.Fatalf("%v", m)
				}
			}
		}
	})
}

func TestWritesBeyondTheBoundWait(t *testing.T) {
	t.Parallel()
	s, end := NewTable(), time.Now().Add(time.Minute)
	open := make([]*ID, maxWrites)
	for i := range open {
		open[i] = s.write(0)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var e *kverr.Error
	if err := s.Begin(ctx, end, 0, new(ID)); !errors.As(err, &e) || !errors.Is(err, kverr.ErrCanceled) || e.Outcome != kverr.NotDone {
		t.Errorf("one more, canceled: %v", err)
	}
	s.End(open[0])
	if got := s.write(0).message(); got.Sequence != maxWrites+1 || got.Acknowledged != 2 {
		t.Errorf("after one has ended: %v", got)
	}
}

// The store forgets the result of an acknowledged write. The table uses its slots again after maxWrites writes.
func TestOpenWriteIsNeverAcknowledged(t *testing.T) {
	t.Parallel()
	s := countedSessions()
	for range maxWrites + 1 {
		open := s.write(0)
		s.End(s.write(0))
		next := s.write(0)
		if got := next.message(); got.Acknowledged > open.sequence {
			t.Fatalf("write %d is still open, but %v acknowledges it", open.sequence, got)
		}
		s.End(next)
		s.End(open)
	}
}
