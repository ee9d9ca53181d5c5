package command

import (
	"context"
	"errors"
	"io"
	"time"

	"kv/client"
	"kv/node/playground"
	"kv/repl/check"
	"kv/repl/job"
)

// Env is what commands may use. The session that runs a command owns it.
type Env struct {
	// Audience says who reads the answer.
	Audience Audience
	// Person answers the command's questions, Output is where it prints, and Shell runs other commands for it.
	Person
	Output
	Shell

	// Client is the cluster.
	Client *client.Client
	// Playground runs the nodes of the cluster; nil for a cluster elsewhere.
	Playground *playground.Cluster
	// History records what the session's reads and writes answered, for `check`; nil records
	// nothing.
	History *check.History
	// Host gives access to the files and programs of this machine; nil denies both, as for a Guest.
	Host *Host
	// In is standard input; nil if there is none to read.
	In io.Reader
	// Piped: In is a pipe or a file that was given to this very command, as in `echo hi | kv put k`.
	Piped bool
	// LineStart goes before each command that advice shows. For a single command it is kv with the flags that choose
	// the cluster, such as "kv -addr db1:8080 ", and in a shell it is empty.
	LineStart string

	// Screen: the answer is a table that no `|` or `>` takes away. Long lists stop early there.
	Screen bool
	// Remote runs a command that needs a playground in that of another process; nil if there is none. If addresses are
	// given, it must be the playground at them.
	Remote func(ctx context.Context, g Guest, line string, addresses []string) error
	// AwaitsElection makes a command that names the leader or a follower of a playground wait until there is a leader.
	// A test needs that, because its next command comes sooner than that of a person.
	AwaitsElection bool
	// TabWait is how long a completion waits for the cluster. With 0, it waits as briefly as suits the Tab key.
	TabWait time.Duration

	// State outlives the command and ends with the session.
	State *State
}

// Output is where a command prints besides its answer.
type Output interface {
	// Print prints an answer now, before the command ends.
	Print(answer any) error
	// Note prints a remark once the command has ended: to the person or to standard error.
	Note(format string, args ...any)
	// Warn prints a remark at once.
	Warn(text string)
	// Progress shows how far a long command has come, and "" removes that before the command prints or asks anything.
	// Calls must not overlap.
	Progress(text string)
	// Program runs a program through the Host, and returns its exit code. The program inherits the cluster, gets the
	// signals that would end the command, and writes where the answer goes.
	Program(ctx context.Context, p Program) (code int, err error)
}

// Shell is the session in which a command runs. Any goroutine may call Ask, Parse and Serve.
type Shell interface {
	// Value returns the value of a variable of the session.
	Value(name string) (string, error)
	// Ask runs another command, written as at the prompt, and returns its answer.
	Ask(ctx context.Context, text string) (any, error)
	// Parse reads a command, written as in a script, without running it.
	Parse(text string) (*Parsed, error)
	// Run runs other commands as if they had been typed. It prints their answers and errors, and returns the exit code.
	Run(ctx context.Context, text string) int
	// Serve is Run for somebody who has no access to this machine.
	Serve(ctx context.Context, g Guest, text string) int
	// Complete returns the words that may follow words and begin with part. It is for guests, so it names no files.
	Complete(ctx context.Context, words []string, part string) []string
}

// Program is a line for the operating system's shell.
type Program struct {
	Line string
	// Args, unless it is nil, is a program and its arguments, which run without a shell in place of Line.
	Args []string
	// In is its standard input. nil is the terminal at the prompt, and elsewhere none.
	In io.Reader
	// Variables are added to its environment as NAME=VALUE. A NAME alone is removed from it.
	Variables []string
	// Stop, once it is closed, ends the program and its children; may be nil.
	Stop <-chan struct{}
	// LockTTL is the time to live of the lock under which the program runs, 0 for none. On Linux, all descendants of
	// such a program end with it. If this process is stopped, it ends within two thirds of that time.
	LockTTL time.Duration
	// Series is that of a command which runs a program again and again; may be nil.
	Series *job.Series
}

// Guest is a person or a program elsewhere, such as at a web page. Their commands reach neither files nor programs.
type Guest struct {
	// Out gets answers and errors, as on a screen without colors.
	Out io.Writer
	// Format is set for a program. It gets answers in this print.Format, and errors and remarks on Err.
	Format string
	Err    io.Writer
	// Columns, unless it is 0, makes Out a terminal of this width: answers fit it, control characters are escaped, and
	// `every` erases its last answer.
	Columns int
	// Audience is OnPage for a person. Person answers the questions of the commands, and is Nobody for a program.
	Audience Audience
	Person   Person
}

// ErrDeclined is the error of a step that the person did not confirm.
var ErrDeclined = errors.New("the command was not confirmed")

// GivenTimeout returns the timeout that the user has given to a client, which may be nil. It returns 0 for none.
func GivenTimeout(c *client.Client) time.Duration {
	if c == nil {
		return 0
	}
	if timeout, isGiven := c.Timeout(); isGiven {
		return timeout
	}
	return 0
}
