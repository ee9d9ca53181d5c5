//go:build slow

package peers_test

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"kv/node"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Another node with the name n3 asks to join. The voter n3 has confirmed writes, and may only be cut off.
func TestVoterIsReplacedOnlyByANodeThatAnswersAtItsAddress(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var namesake atomic.Pointer[kvv1.Member]
		var answersLeft atomic.Int32
		n1 := open(t, 1, node.Config{Bootstrap: true, DialOptions: intercept(func(_, resp any) bool {
			description, ok := resp.(*kvv1.DescribeResponse)
			if !ok || answersLeft.Add(-1) < 0 {
				return false
			}
			description.Self = namesake.Load()
			return true
		})})
		n2, n3 := open(t, 2, node.Config{Peers: three}), open(t, 3, node.Config{Peers: three})
		check(t, errors.Join(n2.AwaitVoter(within(t)), n3.AwaitVoter(within(t))))
		expect := func(situation, address string, answers int32, want error) {
			t.Helper()
			row := &kvv1.Member{Name: "n3", Incarnation: "0123456789abcdef", Version: node.Version}
			row.KvAddress, row.RaftAddress = address, n3.RaftAddress()
			namesake.Store(row)
			answersLeft.Store(answers)
			_, err := connect(t, n1).Admit(within(t), &kvv1.AdmitRequest{Member: row})
			if !slices.Contains(n1.Voters(), "n3") {
				t.Fatalf("the voter n3 was removed, although %s", situation)
			}
			if err == nil || !errors.Is(kverr.FromStatus(err), want) {
				t.Errorf("%s: %v, want %v", situation, err, want)
			}
		}

		expect("the voter answers, too", n3.KVAddress(), 2, kverr.ErrNameTaken)
		expect("only the voter answers", n3.KVAddress(), 0, kverr.ErrNodeUnreachable)
		n3.Kill()
		time.Sleep(2 * time.Second) // the leader misses its answers
		expect("the other node has another address", "127.0.0.1:8084", 2, kverr.ErrNameTaken)
		expect("the other node does not answer", n3.KVAddress(), 0, kverr.ErrNodeUnreachable)
		expect("the other node has ended while its request waited", n3.KVAddress(), 1, kverr.ErrNodeUnreachable)
	})
}
