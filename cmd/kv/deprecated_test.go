package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"kv/node/testsched"
)

// reworded are the parts of the scenarios of e01555d that compare plain output which b749f9c has changed: tabs between
// columns, the words of events, and `put` for `PUT`. Each is followed by its replacement.
var reworded = map[string][]string{
	"catch-up.kv":    {"'has installed a snapshot'", "'installed a snapshot'"},
	"full-disk.kv":   {"'n1 +failed'", `'n1\s+failed'`, "'^PUT.*green'", "'^put.*green'"},
	"membership.kv":  {"'n4 +follower'", `'n4\s+follower'`, "'n5 +follower'", `'n5\s+follower'`, "'n5 +removed'", `'n5\s+removed'`},
	"split-brain.kv": {"'overwrites 1 entry'", "'replaced 1 uncommitted entry'"},
	"split-vote.kv":  {"'elected by 2 of 3: itself, n3'", "'it got 2 of 3 votes, from n2 and n3'"},
	"one-way-cut.kv": {
		"'stands for election'", "'became a candidate'",
		"'refuses its pre-vote to n2: it has a leader: n1'", "'rejected the pre-vote request of n2: it was still following n1'",
		"'does not get the pre-vote of n3'", "'was denied the pre-vote of n3'",
	},
}

// TestScenarios plays the scripts that e01555d came with.
func TestScenarios(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	files, err := filepath.Glob("testdata/e01555d/*.kv")
	if err != nil || len(files) != 14 {
		t.Fatal(files, err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) { playScenario(t, file) })
	}
}

// TestScenarioOfTheOldReadme plays the only script that is quick.
func TestScenarioOfTheOldReadme(t *testing.T) { playScenario(t, "testdata/e01555d/failover.kv") }

func playScenario(t *testing.T, file string) {
	t.Parallel()
	name := filepath.Base(file)
	text, err := os.ReadFile(file)
	must(t, err)
	script := filepath.Join(t.TempDir(), name)
	must(t, os.WriteFile(script, []byte(strings.NewReplacer(reworded[name]...).Replace(string(text))), 0o600))
	call(t, "", "playground", "-free-ports", "-f", script).expect(t, 0, "PASS  "+name)
}

// TestOldChaosLine runs the line of the README of e01555d, which takes 45 s.
func TestOldChaosLine(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	var out strings.Builder
	args := []string{"playground", "-free-ports", "-nodes", "5", "-c", "chaos -seed 42 -for 40s -rate 500/s -clients 16"}
	result{code: run(t.Context(), args, streams{nil, &out, &out}), out: out.String()}.expect(t, 0, "PASS")
}

// TestOldFlags: the arguments and flags that a line of e01555d comes to.
func TestOldFlags(t *testing.T) {
	t.Parallel()
	programs := streams{}.programs().Commands
	addOldFlags(programs)
	for line, want := range map[string][]string{
		"repl -addr a:1 -prompt x -norc -patience 9s": {"a:1"},
		"repl a:1 --endpoints b:1":                    {"a:1", "b:1"},
		"repl -addr a:1 -f s.kv -- n1 n2":             {"a:1", "n1", "n2"},
		"repl a:1 -addr b:1 -f s.kv -- n1":            {"a:1,b:1", "n1"},
		"repl -f s.kv -- n1":                          {"", "n1"},
		"repl -f s.kv -- a:1 n1":                      {"a:1", "n1"},
		"repl a:1 -f s.kv n1":                         {"a:1", "n1"},
		"playground -prompt x -norc":                  nil,
		"bench -addr a:1 -dist zipf -patience 1s":     {"a:1"},
		"node -advertise-host db1":                    nil,
	} {
		words := strings.Fields(line)
		for _, c := range programs {
			if c.Name != words[0] {
				continue
			}
			if _, args, err := c.Parse(words[1:], nil); err != nil || !slices.Equal(args, want) {
				t.Errorf("%s has the arguments %q (%v), want %q", line, args, err, want)
			}
			if manual := c.Manual(); strings.Contains(manual, "hidden") || strings.Contains(manual, "-patience") {
				t.Errorf("the manual shows an old flag:\n%s", manual)
			}
		}
	}
	call(t, "", "repl", "-rc", "start.kv").expect(t, 2, "source start.kv")
}

// TestPatience: -patience ends the search for a member long before -timeout does.
func TestPatience(t *testing.T) {
	t.Parallel()
	call(t, "", "get", "k", "-addr", "localhost:1", "-patience", "50ms", "-timeout", "1h").expect(t, 1, "Check the address")
}

func TestOldBench(t *testing.T) {
	t.Parallel()
	short := []string{"bench", "-addr", sharedCluster(t), "-clients", "1", "-mix", "get", "-warmup", "0s", "-duration", "50ms", "-timeout", "30s"}
	call(t, "", append(short, "-dist", "zipf", "-o", "json")...).expect(t, 0, `"zipf_skew":1.1`)
	call(t, "", append(short, "-dist", "uniform", "-skew", "0.5", "-o", "text")...).expect(t, 0, "get")
}
