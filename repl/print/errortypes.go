package print

import (
	"cmp"
	"fmt"
)

// This file has the errors that commands return. Describe puts them into words.

// UsageError reports arguments or flags that a command cannot take.
type UsageError struct {
	// Command is the *command.Command that was misused; nil until the session adds it.
	Command interface {
		FullName() string
		Usage() string
	}
	Text string
	// UnknownFlag is the name of a flag that the command does not have, if that is the mistake.
	UnknownFlag string
}

// Error implements error.
func (e *UsageError) Error() string {
	if e.Command == nil {
		return e.Text
	}
	return e.Command.FullName() + ": " + e.Text
}

// UnknownCommandError reports a line whose first word is no command.
type UnknownCommandError struct {
	Name string
	// Hint says what may have been meant.
	Hint string
}

// Error implements error.
func (e *UnknownCommandError) Error() string {
	return fmt.Sprintf("unknown command %q; %s", e.Name, e.Hint)
}

// VerdictError is a negative answer: a command has worked, but did not find what it should.
type VerdictError struct {
	Text string
	Kind Verdict
}

// Verdict is a kind of negative answer.
type Verdict uint8

// The kinds of negative answers.
const (
	Unmet       Verdict = iota // an expectation is not met, or the cluster is not healthy
	Absent                     // a key, lease, member or node does not exist
	Violated                   // a guarantee is broken: stale answers, lost writes, members that differ
	Undecided                  // the check could not finish
	Unavailable                // the cluster does not accept writes
)

// Error implements error.
func (e *VerdictError) Error() string { return e.Text }

// PartialError reports that a command of several writes stopped between two of them.
type PartialError struct {
	Err  error
	Done string // what was done, and how to go on
}

// Error implements error.
func (e *PartialError) Error() string { return e.Err.Error() }

// Unwrap returns why the command stopped.
func (e *PartialError) Unwrap() error { return e.Err }

// WriteError marks the error of a command that writes: the outcome of the write matters.
type WriteError struct{ Err error }

// Error implements error.
func (e *WriteError) Error() string { return e.Err.Error() }

// Unwrap returns the error of the write.
func (e *WriteError) Unwrap() error { return e.Err }

// ComparisonError marks the error of a command whose exit code 1 says that it has found a difference, as that of
// diff(1) does. Only a VerdictError then has that code. Any other error that would have it gets ExitNoAnswer.
type ComparisonError struct{ Err error }

// Error implements error.
func (e *ComparisonError) Error() string { return e.Err.Error() }

// Unwrap returns the error of the command.
func (e *ComparisonError) Unwrap() error { return e.Err }

// ScriptError reports that a script stopped.
type ScriptError struct {
	ExitCode int
	Exit     bool   // the session ends, too
	Text     string // what failed in the script; "" if it has been printed already
}

// Error implements error.
func (e *ScriptError) Error() string { return cmp.Or(e.Text, "the script stopped") }
