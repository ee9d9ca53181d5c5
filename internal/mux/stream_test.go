package mux

import (
	"errors"
	"io"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/proto/kverr"
	"kv/proto/wire"
)

// newStream is a stream whose batches a test takes with next.
func newStream() *stream {
	return &stream{wake: make(chan struct{}, 1), calls: make(map[uint64]*Call)}
}

// enqueue adds a put with a value of size bytes.
func enqueue(t *testing.T, s *stream, size int) *Call {
	t.Helper()
	c := NewCall()
	c.waiter = newWaiter()
	r := c.Put()
	r.Key, r.Value = []byte("k"), make([]byte, size)
	if !s.add(c, time.Minute) {
		t.Fatal("the stream has ended")
	}
	return c
}

// deliver matches answers to calls.
func deliver(s *stream, calls ...*Call) {
	var a answers
	for _, c := range calls {
		a.all = append(a.all, wire.Answer{ID: c.message.Id})
	}
	s.match(&a, nil)
}

func TestTwoBatchesAreInFlight(t *testing.T) {
	t.Parallel()
	s, now := newStream(), time.Unix(1000, 0)
	send := func() *Call {
		t.Helper()
		c := enqueue(t, s, 1)
		if m, wait := s.next(now); m == nil {
			t.Fatalf("nothing is sent for %v", wait)
		}
		return c
	}
	send()
	second := send()
	waiting := []*Call{enqueue(t, s, 1), enqueue(t, s, 1)}
	now = now.Add(time.Millisecond)
	if m, wait := s.next(now); m != nil || wait != maxInFlightTime-time.Millisecond {
		t.Errorf("sent %v, wait %v", m, wait)
	}
	deliver(s, second)
	if m, _ := s.next(now); m == nil || waiting[0].batch != m || waiting[1].batch != m {
		t.Error("the calls that waited do not travel together")
	}
	enqueue(t, s, 1)
	if m, _ := s.next(now.Add(maxInFlightTime - 2*time.Millisecond)); m != nil {
		t.Error("a third batch is in flight")
	}
	if m, _ := s.next(now.Add(maxInFlightTime)); m == nil {
		t.Error("a batch without an answer holds up the others for ever")
	}
}

// A batch whose calls were all canceled does not hold up the one behind it.
func TestCanceledCallsAreNotSent(t *testing.T) {
	t.Parallel()
	s := newStream()
	canceled, waits := enqueue(t, s, maxBatchBytes-10), enqueue(t, s, 1)
	if !s.cancel(canceled) || canceled.sent {
		t.Error("the call cannot be canceled, or was sent")
	}
	m, wait := s.next(time.Now())
	if m == nil || waits.batch != m || !waits.sent {
		t.Fatalf("%v is sent, then nothing for %v; a call waits", m, wait)
	}
	if !s.cancel(waits) || !waits.sent {
		t.Error("a call that was sent cannot be canceled, or counts as not sent")
	}
	if m, _ := s.next(time.Now()); m == nil || decoded(t, m).GetCalls()[0].GetCancel() != true {
		t.Error("the cancellation is not sent")
	}
}

// A call cannot be canceled while its response is being delivered, because the receiver writes to it.
func TestAnsweredCallIsNotCanceled(t *testing.T) {
	t.Parallel()
	s := newStream()
	answered, broken := enqueue(t, s, 1), enqueue(t, s, 1)
	s.next(time.Now())
	deliver(s, answered)
	if s.cancel(answered) {
		t.Error("canceled while its answer is being delivered")
	}
	late := enqueue(t, s, 1)
	s.end(errors.New("broken"))
	if s.cancel(broken) || s.cancel(late) {
		t.Error("canceled after the stream has ended")
	}
	<-broken.done
	<-late.done
	if late.err != errUnsent || broken.err == errUnsent {
		t.Errorf("a call that was sent ended with %v, one that was not with %v", broken.err, late.err)
	}
}

func TestFailedSendLeavesEarlierCallsSent(t *testing.T) {
	t.Parallel()
	s := newStream()
	earlier := enqueue(t, s, 1)
	s.next(time.Now())
	later := enqueue(t, s, 1)
	failed, _ := s.next(time.Now())
	s.unsend(failed)
	if !earlier.sent {
		t.Error("a call that the member may have executed counts as not sent, so it could be executed twice")
	}
	if later.sent {
		t.Error("a call of the message that has failed counts as sent")
	}
}

// A member checks the cluster ID once for a whole message.
func TestEachCallIsSentWithTheIDOfItsCluster(t *testing.T) {
	t.Parallel()
	s := newStream()
	for _, cluster := range []string{"", "a", "b", "a"} {
		c := NewCall()
		c.waiter, c.Cluster = newWaiter(), cluster
		c.Put().Key = []byte("k")
		s.add(c, time.Minute)
		if got := c.batch.cluster; got != cluster {
			t.Errorf("a write for the cluster %q is in a message for %q, so another could execute it", cluster, got)
		}
	}
}

// failingSend is a gRPC stream that fails before or after it has written a message.
type failingSend struct {
	grpc.ClientStream
	mark    *kverr.SentMark
	written bool
}

func (f failingSend) SendMsg(any) error {
	f.mark.Note(f.written)
	return io.EOF
}

func TestCallCountsAsSentOnceItsMessageWasWritten(t *testing.T) {
	t.Parallel()
	for _, written := range []bool{false, true} {
		s, mark := newStream(), new(kverr.SentMark)
		c := enqueue(t, s, 1)
		s.send(failingSend{mark: mark, written: written}, mark, nil)
		if c.sent != written {
			t.Errorf("a call must count as sent if its message was written: sent %t, written %t", c.sent, written)
		}
	}
}
