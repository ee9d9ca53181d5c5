package faultnet

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// answeringStream answers each request at once.
type answeringStream struct {
	grpc.ClientStream
	ctx context.Context
}

func (s answeringStream) Context() context.Context { return s.ctx }
func (answeringStream) SendMsg(any) error          { return nil }
func (answeringStream) RecvMsg(any) error          { return nil }

// If a hold begins during a call, the response is held, except that to a heartbeat: the leader would step down.
func TestHoldBeginsDuringCall(t *testing.T) {
	t.Parallel()
	for held, request := range map[bool]*kvv1.AppendEntriesRequest{false: {Term: 1}, true: {Term: 1, LeaderCommitIndex: 1}} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			s := &callStream{ClientStream: answeringStream{ctx: ctx}, ctx: ctx, n: three(t, 0), from: "n1", to: "n2"}
			if err := s.SendMsg(request); err != nil {
				t.Fatal(err)
			}
			s.n.Break(fault.Fault{Kind: fault.Hold})
			if err := s.RecvMsg(new(kvv1.AppendEntriesResponse)); (err != nil) != held {
				t.Errorf("%v: error %v, want the response held: %t", request, err, held)
			}
		})
	}
}

// refusingStream answers with an error of the receiver, which ends the stream's context, as in gRPC.
type refusingStream struct {
	answeringStream
	end context.CancelFunc
}

func (s refusingStream) RecvMsg(any) error {
	s.end()
	return kverr.ToStatus(kverr.ErrNoQuorum)
}

func TestRefusalOnAStreamIsDelivered(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &callStream{n: three(t, 0), from: "n1", to: "n2", method: kvv1.Reads_ReadIndex_FullMethodName}
		s.open = func(ctx context.Context) (grpc.ClientStream, error) {
			ctx, cancel := context.WithCancel(ctx)
			return refusingStream{answeringStream{ctx: ctx}, cancel}, nil
		}
		if _, err := s.begin(t.Context()); err != nil {
			t.Fatal(err)
		}
		s.n.Break(fault.Fault{Kind: fault.Delay, Delay: time.Second})
		err := exchange(s, new(kvv1.ReadIndexRequest), new(kvv1.ReadIndexResponse))
		if !kverr.FromStatus(err).Is(kverr.ErrNoQuorum) {
			t.Errorf("the caller gets %v", err)
		}
	})
}

// A heartbeat passes a link that is not held, and a hold begins before its response is sent. The response passes, too,
// so that the first held message is always a heartbeat.
func TestHoldBeginsAfterHeartbeatHasPassed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := three(t, 0)
		n.Break(fault.Fault{Kind: fault.Hold, From: "n1", To: "n3"})
		c := call{n: n, from: "n1", to: "n2", method: kvv1.Raft_AppendEntries_FullMethodName}
		c.invoke = func(context.Context, any) error {
			n.Break(fault.Fault{Kind: fault.Hold, From: "n1", To: "n2"})
			return nil
		}
		heartbeat := &kvv1.AppendEntriesRequest{Term: 1}
		if err := c.heartbeat(t.Context(), heartbeat, new(kvv1.AppendEntriesResponse)); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if held := n.InFlight(); len(held) != 0 {
			t.Errorf("held: %+v", held)
		}
	})
}

// A hold begins just as a heartbeat ends. That heartbeat must not count as in flight, or its link would carry no other
// one. Which of the two the sender notices first is up to the scheduler, so the test makes many attempts.
func TestHoldBeginsAsHeartbeatEnds(t *testing.T) {
	t.Parallel()
	for range 100 {
		synctest.Test(t, func(t *testing.T) {
			n := three(t, 0)
			send := func(whenReceived func()) {
				c := call{n: n, from: "n1", to: "n3", method: kvv1.Raft_AppendEntries_FullMethodName}
				c.invoke = func(context.Context, any) error { whenReceived(); return nil }
				heartbeat := &kvv1.AppendEntriesRequest{Term: 1}
				if err := c.heartbeat(t.Context(), heartbeat, new(kvv1.AppendEntriesResponse)); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
			}
			send(func() {
				time.Sleep(time.Millisecond) // the sender waits by now
				n.Break(fault.Fault{Kind: fault.Hold, From: "n1", To: "n2"})
			})
			n.Break(fault.Fault{Kind: fault.Hold, From: "n1", To: "n3"})
			send(func() {})
			if held := n.InFlight(); len(held) != 1 || held[0].Kind != Heartbeat {
				t.Fatalf("held: %+v, want the second heartbeat", held)
			}
		})
	}
}
