package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"kv/internal/words"
	"kv/repl"
	"kv/repl/command"
)

// This file finds out how a person has started kv, so that the commands that kv suggests begin in the same way.
// A person who types ./kv or `go run` may have no kv on the PATH.

// typedAs returns what a person has typed to start kv, such as "./kv" or "go run ./cmd/kv". It returns "" if no person
// has, and in doubt. It chooses only the wording: typed decides whether kv may ask a question.
func (s streams) typedAs() string {
	program, _ := s.typedProgram()
	return program
}

// typedProgram returns the results of typedAs and typed. Under `go run`, it is sure of a person only if it has read the
// command lines of go and of the parent of go.
func (s streams) typedProgram() (program string, isSure bool) {
	if !repl.Terminal(s.in, s.out) {
		return "", false
	}
	parent := os.Getppid()
	line := commandLineOf(parent)
	if s.isTerminalOf(os.Getpid()) && !isScripted(line, startedDirectly()) {
		return words.ShellWord(os.Args[0]), true
	}
	// $_ is compared by its name, because go may have replaced itself with a newer toolchain.
	startedGo := filepath.Base(os.Getenv("_")) == "go"
	shell := commandLineOf(parentOf(parent))
	if !s.isTerminalOf(parent) || isScripted(shell, startedGo) {
		return "", false
	}
	if line[0] == "" && startedGo { // the system has no /proc
		return "go run ./cmd/kv", false
	}
	program = goRunOf(line, os.Args[1:])
	return program, program != "" && shell[0] != ""
}

// goRunOf returns the part of a command line that comes before the arguments of kv, or "" if it is no `go run`.
func goRunOf(line, args []string) string {
	start := line[:max(len(line)-len(args), 0)]
	if !slices.Contains(start, "run") || filepath.Base(start[0]) != "go" || !slices.Equal(line[len(start):], args) {
		return ""
	}
	return command.ShellLine(start)
}

// quotedText matches a text of the user in a message, such as a key.
const quotedText = `"(\\.|[^"\\\n])*"|\B'[^'\n]*'`

// suggestion matches a whole command that a message suggests: in backquotes, or on a line of its own. It also matches
// quotedText, so that nothing in that text counts as a command.
var suggestion = words.Regexp("(?m)" + quotedText + "|^  kv .*|\\B`(" + quotedText + "|[^`])*`")

// startingWith returns a print.Printer.Reword that puts program in the place of kv.
func startingWith(program string) func(string) string {
	return rewording(map[string]string{"`kv ": "`" + program + " ", "  kv ": "  " + program + " "})
}

// outsideShell is startingWith for a person who is not at the prompt of kv, and so gets the help of bash with `help`.
func outsideShell(program string) func(string) string {
	withKV := rewording(map[string]string{"`help`": "`kv help`", "`help ": "`kv help "})
	return func(message string) string { return startingWith(program)(withKV(message)) }
}

// rewording returns a function that replaces the beginnings of suggestions. What is part of an argument of kv, such as
// the name of a file, is no suggestion.
func rewording(beginnings map[string]string) func(string) string {
	reword := func(match string) string {
		isGiven := slices.ContainsFunc(os.Args, func(arg string) bool { return strings.Contains(arg, match) })
		for from, to := range beginnings {
			if strings.HasPrefix(match, from) && !isGiven {
				return to + match[len(from):]
			}
		}
		return match
	}
	return func(message string) string { return suggestion().ReplaceAllStringFunc(message, reword) }
}
