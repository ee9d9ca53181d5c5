package faultnet

import (
	"testing"
	"testing/synctest"
	"time"

	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
)

var (
	// throttled passes 1000 bytes a second.
	throttled = fault.Fault{Kind: fault.Throttle, From: "n1", To: "n2", Rate: 8000}
	entries   = Message{From: "n1", To: "n2", Kind: Append, Entries: 1, size: 1000}
	beat      = Message{From: "n1", To: "n2", Kind: Heartbeat, size: 100}
)

// arrive checks when messages are delivered, in milliseconds after they were sent.
func arrive(t *testing.T, want map[*pending]int64) {
	t.Helper()
	for p, ms := range want {
		<-p.delivered
		if got := p.Ended.Sub(p.Sent).Round(time.Millisecond); got.Milliseconds() != ms {
			t.Errorf("message %d took %s, want %d ms", p.ID, got, ms)
		}
	}
}

func TestThrottle(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]func(*testing.T, *Network){
		"messages share a direction": func(t *testing.T, n *Network) {
			back, other := entries, entries
			back.From, back.To, other.To = "n2", "n1", "n3"
			arrive(t, map[*pending]int64{n.send(entries, true): 1000, n.send(entries, true): 2000, n.send(back, true): 1000, n.send(other, true): 0})
		},
		"an idle link saves nothing up": func(t *testing.T, n *Network) {
			arrive(t, map[*pending]int64{n.send(entries, true): 1000})
			time.Sleep(time.Minute)
			arrive(t, map[*pending]int64{n.send(entries, true): 1000})
		},
		"a heartbeat overtakes entries": func(t *testing.T, n *Network) {
			first, second := n.send(entries, true), n.send(entries, true)
			time.Sleep(300 * time.Millisecond)
			arrive(t, map[*pending]int64{n.send(beat, true): 200, first: 1100, second: 2100})
		},
		"delays do not add up": func(t *testing.T, n *Network) {
			n.Break(fault.Fault{Kind: fault.Delay, Delay: 5 * time.Second})
			arrive(t, map[*pending]int64{n.send(entries, true): 6100, n.send(entries, true): 7100, n.send(beat, true): 5200})
		},
		"a message that is given up frees the link": func(t *testing.T, n *Network) {
			first, second := n.send(entries, true), n.send(entries, true)
			time.Sleep(400 * time.Millisecond)
			n.giveUp(first)
			arrive(t, map[*pending]int64{second: 1400})
		},
		"a cut link transmits nothing": func(t *testing.T, n *Network) {
			p, cut := n.send(entries, true), fault.Fault{Kind: fault.Cut}
			time.Sleep(400 * time.Millisecond)
			n.Break(cut)
			time.Sleep(5 * time.Second)
			n.End(cut)
			arrive(t, map[*pending]int64{p: 6000})
		},
		"a new rate applies to the rest": func(t *testing.T, n *Network) {
			p := n.send(entries, true)
			time.Sleep(500 * time.Millisecond)
			n.Break(fault.Fault{Kind: fault.Throttle, Rate: 5 * throttled.Rate})
			arrive(t, map[*pending]int64{p: 600})
		},
		"healing delivers all": func(t *testing.T, n *Network) {
			first, second := n.send(entries, true), n.send(entries, true)
			time.Sleep(100 * time.Millisecond)
			n.Heal("", "")
			arrive(t, map[*pending]int64{first: 100, second: 100})
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := three(t, 1)
				n.Break(throttled)
				test(t, n)
			})
		})
	}
}

func TestSizeOfMessages(t *testing.T) {
	t.Parallel()
	chunk := &kvv1.InstallSnapshotRequest{Part: &kvv1.InstallSnapshotRequest_Chunk{Chunk: &kvv1.SnapshotChunk{Data: make([]byte, 5000)}}}
	if large, unknown := describe("", chunk).size, describe("", "no message").size; large < 5000 || large > 5200 || unknown != headerBytes {
		t.Errorf("the sizes are %d and %d", large, unknown)
	}
}
