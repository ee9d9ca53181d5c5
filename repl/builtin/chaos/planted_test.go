//go:build slow && planted

package chaos_test

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"kv/node"
	"kv/node/planted"
	"kv/repl/shelltest/transcript"
)

// plantedBugs are bugs, each with a run of chaos that finds it with every second or third seed.
var plantedBugs = map[string]struct {
	flags    string
	parallel int // seeds that run at once
}{
	planted.NameUnconfirmedReads:     {"-for 4s -faults isolate,partition,moving-partition", 1},
	planted.NameEarlyAcknowledgement: {"-for 4s -faults kill-all", 1},
	// All nodes forget in which term they voted, so a term has two leaders, and the committed logs differ.
	// The bug often stops the cluster, and then a run takes 30 s longer.
	planted.NameForgottenVote: {"-for 8s -faults kill-all,moving-partition", 5},
	// A node restarts from a snapshot between a write and its repetition.
	planted.NameLostSessions: {"-for 4s -faults lose-responses,snapshot,restart", 1},
	// A follower's read joins a request to the leader whose answer is on its way.
	planted.NameJoinedRound:  {"-for 3s -faults transfer -clients 16 -delay 10ms", 1},
	planted.NameOneCondition: {"-for 3s -faults transfer -mix txn=60,put=40", 1},
}

const firstSeed, lastSeed = 2, 41

// A check that never fails proves nothing: chaos finds each bug, and with the same seed it finds
// nothing if the bug is not planted.
func TestChaosFindsPlantedBugs(t *testing.T) {
	for bug, search := range plantedBugs {
		t.Run(bug, func(t *testing.T) {
			t.Parallel()
			outs := make([]string, search.parallel)
			line := func(seed int) string { return fmt.Sprintf("chaos -seed %d %s", seed, search.flags) }
			for seed := firstSeed; seed <= lastSeed; seed += len(outs) {
				var runs sync.WaitGroup
				for i := range outs {
					runs.Go(func() { outs[i] = runPlanted(t, bug, line(seed+i)) })
				}
				runs.Wait()
				i := slices.IndexFunc(outs, func(out string) bool { return strings.Contains(out, "FAIL  ") })
				if i < 0 {
					continue
				}
				t.Log(outs[i])
				if out := runPlanted(t, "", line(seed+i)); !strings.Contains(out, "PASS  ") {
					t.Errorf("without the bug:\n%s", out)
				}
				return
			}
			t.Errorf("no seed up to %d finds it", lastSeed)
		})
	}
}

// runPlanted runs a line in a process of its own, since a bug is planted in a whole process.
func runPlanted(t *testing.T, bug, line string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run", "^TestPlantedLine$", "-test.timeout", "3m")
	cmd.Env = append(os.Environ(), "KV_PLANTED="+bug, "KV_CHAOS_LINE="+line)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Errorf("%s: %v\n%s", line, err, out)
	}
	return string(out)
}

func TestPlantedLine(t *testing.T) {
	line := os.Getenv("KV_CHAOS_LINE")
	if line == "" {
		t.Skip("it belongs to TestChaosFindsPlantedBugs")
	}
	s := transcript.Start(t, table, 3, func(c *node.Config) { c.HeartbeatTimeout = 250 * time.Millisecond })
	_, out, errs := run(t, s, line)
	fmt.Print(out, errs)
}
