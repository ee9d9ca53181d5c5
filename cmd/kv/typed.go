package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"kv/internal/textfile"
	"kv/repl"
)

// ask asks the person at the terminal a yes-or-no question.
func (s streams) ask(ctx context.Context, question string) bool {
	return isYes(s.answer(ctx, question+" [y/N]"))
}

// offer is ask with yes as the default. Ctrl-C and Ctrl-D mean no.
func (s streams) offer(ctx context.Context, question string) bool {
	answer := s.answer(ctx, question+" [Y/n]")
	return answer != "" && !strings.HasPrefix(strings.ToLower(strings.TrimSpace(answer)), "n")
}

// answer prints a question, and returns the line that the person types, with its newline.
func (s streams) answer(ctx context.Context, question string) string {
	fmt.Fprint(s.err, s.remarks().Question(question))
	answer, _ := bufio.NewReader(textfile.Interruptible{Context: ctx, Reader: s.in}).ReadString('\n')
	if ctx.Err() != nil { // half a line is no answer
		answer = ""
	}
	if !strings.HasSuffix(answer, "\n") { // Ctrl-C or Ctrl-D
		fmt.Fprintln(s.err)
	}
	return answer
}

func isYes(answer string) bool {
	return slices.Contains([]string{"y", "yes"}, strings.ToLower(strings.TrimSpace(answer)))
}

// typed reports whether a person typed this command into a shell. In doubt it is false, so that no script waits for an
// answer: a terminal alone proves nothing, since scripts run on terminals, too.
func (s streams) typed() bool {
	_, isSure := s.typedProgram()
	return isSure
}

// isTerminalOf reports whether all streams are a terminal, on which a process is the job in the foreground.
func (s streams) isTerminalOf(pid int) bool {
	return repl.Terminal(s.in, s.out) && repl.Terminal(s.err, s.err) && isForegroundJob(s.in.(*os.File), pid)
}

// commandLineOf returns the name and the arguments of a process, or one empty word if they are not known.
func commandLineOf(pid int) []string {
	line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)) // only Linux has it
	return strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")
}

// parentOf returns the parent of a process, or 0 if that is not known.
func parentOf(pid int) (parent int) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)) // only Linux has it
	_, rest, _ := strings.Cut(string(status), "\nPPid:")
	_, _ = fmt.Sscan(rest, &parent)
	return parent
}

// jobMakers put their child in the foreground as a shell does, whoever runs them.
var jobMakers = []string{"sudo", "sudo-rs", "tini", "tini-static", "docker-init", "podman-init", "catatonit", "dumb-init", "init"}

// isScripted reports whether a foreground job may belong to a script, by the command line of its parent.
func isScripted(parent []string, direct bool) bool {
	name := strings.TrimPrefix(filepath.Base(parent[0]), "-") // a login shell begins with a dash
	switch {
	case slices.Contains(jobMakers, name):
		return true
	case !strings.HasSuffix(name, "sh"):
		return false
	case (name == "bash" || name == "zsh") && !direct:
		return true
	}
	for i, arg := range parent[1:] { // with `set -m`, a shell that runs a file or the text of -c has jobs
		isValue := slices.Contains([]string{"-o", "+o", "-O", "+O", "--rcfile", "--init-file", "--init-command"}, parent[i])
		if !isValue && !strings.HasPrefix(arg, "-") && !strings.HasPrefix(arg, "+") {
			return true
		}
	}
	return false
}

// startedDirectly reports whether $_ names this program. bash and zsh set it to the program that they start, which may
// be a script that ends with `exec kv`.
func startedDirectly() bool {
	program, _ := os.Executable()
	self, err := os.Stat(program)
	started, _ := os.Stat(os.Getenv("_"))
	return err == nil && os.SameFile(self, started)
}
