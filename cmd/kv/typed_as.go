package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"kv/proto/words"
	"kv/repl/command"
)

// This file finds out how a person has started kv, so that the commands that kv suggests begin in the same way.
// A person who types ./kv or `go run` may have no kv on the PATH.

// typedAs returns what a person has typed to start kv, such as "./kv" or "go run ./cmd/kv". It returns "" if no person
// has, and in doubt. It chooses only the wording: typed decides whether kv may ask a question.
func (s streams) typedAs() string {
	if s.typed() {
		return words.ShellWord(os.Args[0])
	}
	parent := os.Getppid()
	if !s.isTerminalOf(parent) {
		return ""
	}
	// $_ is compared by its name, because go may have replaced itself with a newer toolchain.
	startedGo := filepath.Base(os.Getenv("_")) == "go"
	if isScripted(commandLineOf(parentOf(parent)), startedGo) {
		return ""
	}
	line := commandLineOf(parent)
	if line[0] == "" && startedGo { // the system has no /proc
		return "go run ./cmd/kv"
	}
	return goRunOf(line, os.Args[1:])
}

// goRunOf returns the part of a command line that comes before the arguments of kv, or "" if it is no `go run`.
func goRunOf(line, args []string) string {
	start := line[:max(len(line)-len(args), 0)]
	if !slices.Contains(start, "run") || filepath.Base(start[0]) != "go" || !slices.Equal(line[len(start):], args) {
		return ""
	}
	return command.ShellLine(start)
}

// suggestedKV matches where a message suggests a command of kv: in backquotes, or on a line of its own. It also matches
// texts in double quotes, such as keys, so that nothing in them counts.
var suggestedKV = regexp.MustCompile("(?m)\"(\\\\.|[^\"\\\\\n])*\"|(`|^  )kv ")

// startingWith returns a print.Printer.Reword that puts program in the place of kv.
func startingWith(program string) func(string) string {
	return func(message string) string {
		return suggestedKV.ReplaceAllStringFunc(message, func(match string) string {
			if before, found := strings.CutSuffix(match, "kv "); found {
				return before + program + " "
			}
			return match
		})
	}
}

// outsideShell is startingWith for a person who is not at the prompt of kv, and so gets the help of bash with `help`.
func outsideShell(program string) func(string) string {
	return func(message string) string {
		return startingWith(program)(strings.ReplaceAll(message, "`help", "`kv help"))
	}
}
