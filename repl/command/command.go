// Package command is the frame of kv's commands. A command is a value: a name, its flags and
// a function that returns a typed answer. Parsing, usage, help, hints and completion follow
// from that value, for the shell, for `kv put a 1` and for `kv node` alike. Package print
// shows the answers.
package command

import (
	"context"
	"flag"
	"fmt"
	"io"
	"strings"

	"kv/repl/print"
)

// Command is something a person can type.
type Command struct {
	// Name is one word, or two if the command belongs to a family: "put", "lease grant".
	Name string
	// Aliases are other names, which the manual page mentions: "del".
	Aliases []string
	// Args is the signature, from which the usage, the count of arguments and completion follow. Its words are:
	//
	//	NAME       an argument. The types KEY, PREFIX, PATTERN, MEMBER, NODE, FILE and COMMAND tell the Tab key what to offer
	//	on|off     one of several; those in lower case are typed as they are
	//	[X]        X may be left out
	//	X…         one or more words
	//	|          an argument that is a bar, so the answer cannot be redirected
	//	COMMAND…   at the end: a command that this one runs. Run gets the rest of the line as it was written
	//
	// The value of a flag has such a name, too. It stands in backquotes, as package flag defines.
	// A FILE, DIR or DIRECTORY is read with Path. A first argument MEMBER of a command without Writes, and the flag
	// -at, may also be a port, `leader` or `follower`; Run gets the name of that member.
	Args string
	// Help is one imperative sentence of at most 60 characters.
	Help string
	// More is the rest of the manual page; may be empty.
	More string
	// Example is a line that works. Help shows it.
	Example string
	// MoreExamples follow Example in the reference and in the man page. Together they use each flag.
	MoreExamples []string
	// New defines the flags and returns the function that runs once they are parsed.
	New func(f *flag.FlagSet) Run
	// Run is for a command without flags, in place of New.
	Run Run
	// Writes marks a command that changes data or the cluster. When it fails, the answer
	// says whether the change may have happened.
	Writes bool
	// Changes reports whether the command can change the cluster, its faults or the lesson with these arguments. The
	// undo of a browser tab skips the commands that cannot. If it is nil, those with Writes or Playground can.
	Changes func(args []string) bool
	// Compares marks a command whose exit code 1 says that it has found a difference. An error that would have that
	// code gets 7. The flag -exit-code has the same effect.
	Compares bool
	// Paged marks a command whose answer may be long. At the prompt, one that does not fit on the screen goes to $PAGER.
	Paged bool
	// Secret reports whether the answer to a line has a token, a private key, a backup or an export; nil if it never
	// has. If such an answer goes to a file, only the file's owner keeps the right to read it.
	Secret func(line *Parsed) bool
	// Playground marks a command that needs one.
	Playground bool
	// NotOnEtcd says what to use instead if the cluster is an etcd, where the shell then refuses the command. It is empty
	// for a command that works there.
	NotOnEtcd string
	// ForeignFlags says what to use instead of flags that only a similar program or command has, by their bare names.
	ForeignFlags map[string]string
	// InTransaction says what the command does while a transaction is being written line by line.
	InTransaction TransactionRole
	// Overwrites marks a command that sounds as if it ran another one, but writes the key or file that its first
	// argument names. If that is the name of a command, as in `explain get counter`, the shell refuses the line.
	Overwrites bool
	// Remark returns what a person should know about valid arguments before the command runs, "" for nothing; may be
	// nil. named is the command whose name the arguments begin with, unless that is quoted; nil for none. instead is a
	// line to show after the text, or "". With Overwrites, Remark only adds a sentence to that refusal.
	Remark func(env *Env, args []string, named *Command) (text, instead string)
	// CheckRest returns an error if the text after a `;`, a `|` or a line end looks like more arguments, which the
	// shell has cut off; may be nil. `arrange` has it, because courses print `;` and `|` between logs.
	CheckRest func(rest string) error

	// The next five fields matter only if the command is given as the arguments of kv.

	// Offline reports whether the command needs no cluster with these flags; nil if it always needs one.
	Offline func(f *flag.FlagSet) bool
	// ReadsPipe marks a command that takes a missing argument from a pipe or a file on standard input; see Env.Piped.
	ReadsPipe bool
	// RunsScript marks a command that runs a script, whose commands ask no questions and open no editor.
	RunsScript bool
	// EndsBySignal marks a command for which a signal is a regular end, and not a failure.
	EndsBySignal bool
	// Asks marks a program of kv that may call Env.Confirm. The commands of the shell always may.
	Asks bool

	// Words returns what Tab offers for an argument name that only this command knows; may
	// be nil.
	Words func(ctx context.Context, env *Env, name string) []string
	// Hidden keeps the command out of help and completion.
	Hidden bool
	// Translate accepts other forms of the command than its usage shows; may be nil.
	Translate Translation

	member string // see On
}

// TransactionRole is what a command does while a transaction is open. With the zero value, the command is refused.
type TransactionRole uint8

const (
	// JoinsTransaction: the command becomes a line of the transaction.
	JoinsTransaction TransactionRole = iota + 1
	// BesideTransaction: the command runs at once, as usual.
	BesideTransaction
)

// Run carries out a command and returns its answer, which package print shows: a struct, a
// slice or a sequence of structs, or a text; nil for none.
type Run func(ctx context.Context, env *Env, args []string) (any, error)

// Unchanged is the answer of a command that the person did not confirm.
const Unchanged = "Nothing was changed."

// Misuse returns an error about the arguments of the running command.
func Misuse(format string, args ...any) error {
	return &print.UsageError{Text: fmt.Sprintf(format, args...)}
}

// NotFound returns an error about something that does not exist.
func NotFound(format string, args ...any) error {
	return &print.VerdictError{Text: fmt.Sprintf(format, args...), Kind: print.Absent}
}

// FullName returns Name, for a print.UsageError.
func (c *Command) FullName() string { return c.Name }

// flags returns the flags of the command and the function that runs with them. common
// defines flags that all commands share; it may be nil.
func (c *Command) flags(common func(*flag.FlagSet)) (*flag.FlagSet, Run) {
	f := flag.NewFlagSet(c.Name, flag.ContinueOnError)
	f.SetOutput(io.Discard)
	run := c.Run
	if c.New != nil {
		run = c.New(f)
	}
	if common != nil {
		common(f)
	}
	return f, run
}

func (c *Command) signature() Signature { return ParseSignature(c.Args) }

// Wraps reports whether the last argument is another command that this one runs.
func (c *Command) Wraps() bool { return c.signature().Wraps() }

// OwnArgs returns how many arguments stand before the command that this one wraps.
func (c *Command) OwnArgs() int { return len(c.signature().Counted()) - 1 }

// Redirects reports whether `|` and `>` hand the answer of the command to a program or a file. For a command
// that wraps another one they belong to that, and in `partition n1 | n2` they separate arguments.
func (c *Command) Redirects() bool { return !c.Wraps() && !c.signature().hasBar() }

// Usage returns the line that says how to write the command.
func (c *Command) Usage() string {
	return strings.TrimSpace(c.Name + " " + c.synopsis(c.signature(), func(string) bool { return true }))
}

// synopsis returns arguments and flags in the order in which they are typed.
func (c *Command) synopsis(args Signature, includes func(flag string) bool) string {
	var flags []string
	all, _ := c.flags(nil)
	visible(all, func(f *flag.Flag) {
		if includes(f.Name) {
			flags = append(flags, "["+flagUsage(f)+"]")
		}
	})
	if c.Wraps() { // flags after an argument belong to the other command
		return strings.Join(append(flags, args.Words()...), " ")
	}
	return strings.Join(append(args.Words(), flags...), " ")
}

// mostInUsage is how many flags the usage line of a manual page names. The list below it has all.
const mostInUsage = 10

// Manual returns the manual page of the command.
func (c *Command) Manual() string {
	var b strings.Builder
	f, _ := c.flags(nil)
	width, count := 0, 0
	visible(f, func(f *flag.Flag) { width, count = max(width, len(flagUsage(f))), count+1 })
	usage := c.Usage()
	if count > mostInUsage {
		usage = strings.TrimSpace(c.Name+" "+c.Args) + " [FLAGS]"
	}
	fmt.Fprintf(&b, "%s\n\n  %s\n", c.Help, usage)
	visible(f, func(f *flag.Flag) {
		_, help := flag.UnquoteUsage(f)
		fmt.Fprintf(&b, "    %-*s  %s\n", width, flagUsage(f), help)
	})
	if c.More != "" {
		fmt.Fprintf(&b, "\n%s\n", strings.Trim(c.More, "\n"))
	}
	if len(c.Aliases) > 0 {
		fmt.Fprintf(&b, "\nAlias: %s\n", strings.Join(c.Aliases, ", "))
	}
	if c.Example != "" {
		fmt.Fprintf(&b, "\nExample: %s\n", c.Example)
	}
	return strings.TrimSuffix(b.String(), "\n")
}

// flagUsage is a flag with the name of its value, such as "-ttl TIME".
func flagUsage(f *flag.Flag) string {
	value, _ := flag.UnquoteUsage(f)
	return strings.TrimSpace("-" + f.Name + " " + value)
}
