package main

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"kv/repl/shelltest/ptytest"
)

var idlePrograms = flag.String("idle-programs", "", "builds of kv for BenchmarkIdlePrompt, as a list like $PATH")

// BenchmarkIdlePrompt reports the processor time of a prompt at which nobody types, and that of its three members, in
// each second. With -idle-programs OLD:NEW it runs a cluster of each program at the same time. Use -benchtime 60x.
func BenchmarkIdlePrompt(b *testing.B) {
	programs := filepath.SplitList(*idlePrograms)
	if len(programs) == 0 {
		programs = []string{os.Args[0]}
	}
	groups := make(map[string][]int) // process IDs
	for _, program := range programs {
		command := func(args ...string) *exec.Cmd {
			cmd := kvCommand(b, []string{"TERM=xterm"}, args...)
			cmd.Path = program
			return cmd
		}
		name, first := filepath.Base(program), newMember(b, "n1")
		for _, m := range []*member{first, newMember(b, "n2"), newMember(b, "n3")} {
			role := "-join=" + first.address()
			if m == first {
				role = "-bootstrap"
			}
			cmd := command(append([]string{"node", role}, m.flags()...)...)
			m.process = startCommand(b, cmd)
			m.ready(b)
			groups[name+"-members"] = append(groups[name+"-members"], cmd.Process.Pid)
		}
		x := ptytest.Start(b, command("repl", first.address()), 80)
		x.Wait(`3/3>$`)
		groups[name+"-prompt"] = []int{x.Process.Pid}
	}
	time.Sleep(5 * time.Second) // the start is over

	before := make(map[string]time.Duration)
	for name, pids := range groups {
		before[name] = timeOnProcessor(b, pids)
	}
	for b.Loop() {
		time.Sleep(time.Second)
	}
	for name, pids := range groups {
		took := timeOnProcessor(b, pids) - before[name]
		b.ReportMetric(float64(took.Microseconds())/float64(b.N), name+"-µs")
	}
}

// timeOnProcessor returns how long the threads of some processes have run. An idle prompt needs too little time for the
// ticks of 10 ms that cpuTime counts.
func timeOnProcessor(b *testing.B, pids []int) (sum time.Duration) {
	for _, pid := range pids {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid)) // the pattern is valid
		for _, thread := range threads {
			text, err := os.ReadFile(thread)
			must(b, err)
			var ran time.Duration
			_, err = fmt.Sscan(string(text), &ran)
			must(b, err)
			sum += ran
		}
	}
	return sum
}
