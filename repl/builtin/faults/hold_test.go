//go:build slow

package faults_test

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/node/playground/faultnet"
	"kv/proto/fault"
	"kv/repl/lab"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/shelltest/transcript"
)

// inSlowMotion runs a test on nodes that are idle. run runs commands that must succeed.
func inSlowMotion(t *testing.T, nodes int, test func(t *testing.T, s *script.Session, run func(line string))) {
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, table, nodes)
		var out strings.Builder
		s.Out.Out, s.Err.Out = &out, &out
		run := func(line string) {
			t.Helper()
			if code, _ := s.Run(t.Context(), line); code != print.ExitOK {
				t.Fatalf("%s: exit code %d\n%s\nin flight: %+v", line, code, &out,
					s.Env.Playground.Network().InFlight())
			}
		}
		run("put a 0")
		time.Sleep(3 * time.Second) // the followers learn the commit index
		run("hold -pace 4s")
		test(t, s, run)
	})
}

// TestSlowWrite: a write outlasts the timeout of the client, is in the log once, and waits for no heartbeat.
func TestSlowWrite(t *testing.T) {
	inSlowMotion(t, 3, func(t *testing.T, s *script.Session, run func(string)) {
		leader := s.Env.Playground.Node(s.Env.Playground.Leader())
		last, began := leader.Stats().Status.GetLastLogIndex(), time.Now()
		run("put a 1")
		if took := time.Since(began); took < 4*time.Second || took >= 3*4*time.Second {
			t.Errorf("an append and its response took %s", took)
		}
		if added := leader.Stats().Status.GetLastLogIndex() - last; added != 1 {
			t.Errorf("the write added %d entries", added)
		}
		run("get a; release")
		if status := s.Env.State.Status(); len(status) > 0 {
			t.Errorf("after release the prompt shows %q", status)
		}
	})
}

// TestSlowWriteNeedsOnlyMajority: the client gets its OK while the minority still lacks the write.
func TestSlowWriteNeedsOnlyMajority(t *testing.T) {
	for _, nodes := range []int{3, 5} {
		t.Run(strconv.Itoa(nodes), func(t *testing.T) {
			inSlowMotion(t, nodes, func(t *testing.T, s *script.Session, run func(string)) {
				run("put a 1")
				p, copies := s.Env.Playground, 0
				index := p.Node(p.Leader()).AppliedIndex()
				for _, name := range p.Names() {
					if p.Node(name).Stats().Status.GetLastLogIndex() == index {
						copies++
					}
				}
				if copies != nodes/2+1 {
					t.Errorf("%d of %d nodes have the committed write", copies, nodes)
				}
			})
		})
	}
}

// TestReplyFromBeforeHold: the reply to an empty append passes, although its request has passed before slow motion
// began. If it stayed held, the leader would send that follower no entry.
func TestReplyFromBeforeHold(t *testing.T) {
	inSlowMotion(t, 3, func(t *testing.T, s *script.Session, run func(string)) {
		network := s.Env.Playground.Network()
		isReply := func(m faultnet.Message) bool { return m.Response && m.Kind == faultnet.Append }
		run("release; hold n2 n1 -one-way")
		for !slices.ContainsFunc(network.InFlight(), isReply) {
			time.Sleep(100 * time.Millisecond)
		}
		run("hold -pace step")
		time.Sleep(time.Second)
		for _, m := range network.InFlight() {
			if time.Since(m.Sent) >= time.Second {
				t.Errorf("this stays held: %+v", m)
			}
		}
	})
}

// TestFirstCandidateWins: after the leader is killed, the first node that asks is elected, in the next term.
func TestFirstCandidateWins(t *testing.T) {
	inSlowMotion(t, 7, func(t *testing.T, s *script.Session, run func(string)) {
		term, _ := s.Env.Playground.Node("n1").Leads()
		run("hold -pace 1s; kill n1")
		time.Sleep(9 * time.Second) // a step for the timer, two for each of three votes, and two to spare
		if now, leads := s.Env.Playground.Node("n2").Leads(); !leads || now != term+1 {
			t.Errorf("after term %d, n2 is in term %d, and leads: %t", term, now, leads)
		}
	})
}

// TestCandidateWithBrokenDisk: a node that cannot start an election leaves its turn to the next one.
func TestCandidateWithBrokenDisk(t *testing.T) {
	inSlowMotion(t, 5, func(t *testing.T, s *script.Session, run func(string)) {
		run("hold -pace 1s; fail-disk n2; put a 1")
		time.Sleep(20 * time.Second) // all get the write, and n2 notices its disk
		run("kill n1 -y; put a 2")
	})
}

// TestElectWithoutNode: the node with the longest log asks for votes, and wins although the other has not timed out.
func TestElectWithoutNode(t *testing.T) {
	inSlowMotion(t, 3, func(t *testing.T, s *script.Session, run func(string)) {
		run("expect elect fails")
		run("cut n1 n2; put a 1; hold -pace step; kill n1; elect")
		run("deliver n3 n2; deliver n2 n3")
		if _, leads := s.Env.Playground.Node("n3").Leads(); !leads {
			t.Error("n3 does not lead")
		}
	})
}

// TestSlowElection: the timers expire when a majority has lost the leader, and heal leaves slow motion on.
func TestSlowElection(t *testing.T) {
	for _, c := range []struct{ fault, repair string }{{"kill n1", "start n1"}, {"isolate n1", "heal"},
		{"isolate n1", "heal n1"}} {
		t.Run(c.repair, func(t *testing.T) {
			inSlowMotion(t, 3, func(t *testing.T, s *script.Session, run func(string)) {
				run("hold -pace 1s; " + c.fault + "; put a 1; expect leader != n1")
				run(c.repair + "; expect get a == 1 @all within 2m")
				if pace, on := lab.MotionOf(s.Env).Pace(); !on || pace != time.Second {
					t.Errorf("after the repair the pace is %s, %t", pace, on)
				}
			})
		})
	}
}

// TestSteps: while slow motion waits for steps, only what changes something waits. A plain hold keeps heartbeats, too.
func TestSteps(t *testing.T) {
	inSlowMotion(t, 3, func(t *testing.T, s *script.Session, run func(string)) {
		waiting := func() (kinds string) {
			time.Sleep(3 * time.Second)
			for _, m := range s.Env.Playground.Network().InFlight() {
				if time.Since(m.Sent) > time.Second {
					kinds += string(m.Kind) + " "
				}
			}
			return kinds
		}
		motion := lab.MotionOf(s.Env)
		run("hold -pace step")
		if kinds := waiting(); kinds != "" || motion.NextTimeout() != "" {
			t.Errorf("an idle cluster holds %q, and %q times out", kinds, motion.NextTimeout())
		}
		run("hold")
		if kinds := waiting(); !strings.Contains(kinds, string(faultnet.Heartbeat)) {
			t.Errorf("a plain hold keeps %q", kinds)
		}
		run("hold -pace step; kill n1")
		if kinds := waiting(); kinds != "" || motion.NextTimeout() != "n2" {
			t.Errorf("without a leader %q is held, and %q times out", kinds, motion.NextTimeout())
		}
		run("elect n2")
		if kinds := waiting(); kinds != "pre-vote " || motion.NextTimeout() != "n3" {
			t.Errorf("after the timeout of n2 %q is held, and %q is next", kinds, motion.NextTimeout())
		}
		run("kill n2 -y")
		if name := motion.NextTimeout(); name != "" {
			t.Errorf("%s times out without a majority", name)
		}
	})
}

// An append and a heartbeat wait on one link. While `deliver` delivers the append, slow motion passes the heartbeat.
func TestDeliverBesideSlowMotion(t *testing.T) {
	inSlowMotion(t, 3, func(t *testing.T, s *script.Session, run func(string)) {
		run("hold -pace step")
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, _ = s.Ask(ctx, "put a 1 -at n1") // its appends stay held
		// A cut of both directions could catch the answer to a heartbeat, and n1 would then send no further heartbeat.
		run("cut n1 n2 -one-way; expect messages -o csv contains n1,n2,false,heartbeat within 30s")
		s.Env.Playground.End(fault.Fault{Kind: fault.Cut, From: "n1", To: "n2", OneWay: true})
		run("deliver n1 n2; expect messages -o csv contains n2,n1,true,append within 30s")
	})
}
