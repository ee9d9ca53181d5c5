//go:build slow

package faults_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"kv/node/playground/faultnet"
	"kv/repl/lab"
	"kv/repl/script"
)

// TestStepDeliversOneMessage: the command of the page's Step delivers the message that slow motion has announced. All
// other messages stay held, also if they wait on the same link.
func TestStepDeliversOneMessage(t *testing.T) {
	inSlowMotion(t, 3, func(t *testing.T, s *script.Session, run func(string)) {
		p, motion := s.Env.Playground, lab.MotionOf(s.Env)
		run("hold -pace step")
		watch := p.Network().Watch(100_000)
		defer watch.Close()
		var transferring sync.WaitGroup
		defer transferring.Wait()
		transferring.Go(func() { _, _ = s.Env.Client.TransferLeadership(t.Context(), "n3") }) // it may give up
		hasSharedLink := false
		for range 100 {
			time.Sleep(100 * time.Millisecond)
			next, waits := motion.Next(p)
			if !waits {
				break
			}
			follows := func(m faultnet.Message) bool {
				return m.From == next.From && m.To == next.To && m.ID != next.ID
			}
			hasSharedLink = hasSharedLink || slices.ContainsFunc(p.Network().InFlight(), follows)
			run(fmt.Sprintf("deliver %s %s -n 1", next.From, next.To))
			var delivered []uint64
			for range len(watch.C) {
				if m := <-watch.C; m.State == faultnet.Delivered && !motion.WasRoutine(m.ID) {
					delivered = append(delivered, m.ID)
				}
			}
			if !slices.Equal(delivered, []uint64{next.ID}) {
				t.Fatalf("the step has announced message %d, and delivered %v", next.ID, delivered)
			}
		}
		if !hasSharedLink || p.Leader() != "n3" {
			t.Errorf("%q leads; a step had two messages on its link: %t", p.Leader(), hasSharedLink)
		}
		run("release")
	})
}

// TestMessageToKilledNode: it is lost, and not delivered.
func TestMessageToKilledNode(t *testing.T) {
	inSlowMotion(t, 3, func(t *testing.T, s *script.Session, run func(string)) {
		run("hold; expect messages -o csv contains n1,n3,false within 30s; kill n3")
		run("expect deliver n1 n3 -n 1 -o csv matches '^lost,'")
		run("expect messages -o csv contains n1,n2,false within 30s")
		run("expect deliver n1 n2 -n 1 -o csv matches '^delivered,'")
	})
}

// TestElectBesideLeader: in slow motion the heartbeats pass, so `elect` fails at once, and its advice works.
func TestElectBesideLeader(t *testing.T) {
	inSlowMotion(t, 3, func(t *testing.T, s *script.Session, run func(string)) {
		run("hold -pace step")
		began := time.Now()
		_, err := s.Ask(t.Context(), "elect n2")
		if err == nil || !strings.Contains(err.Error(), "`cut n1 n2`") || time.Since(began) > time.Second {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
		run("cut n1 n2")
		err = s.Env.Playground.ExpireElectionTimer(t.Context(), "n2") // tests shorten the wait of `elect` too much
		if err != nil {
			t.Error(err)
		}
	})
}
