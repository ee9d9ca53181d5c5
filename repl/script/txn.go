package script

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"kv/internal/words"
	"kv/repl/command"
	"kv/repl/syntax"
)

// This file collects a transaction that is written line by line. `txn` alone opens it, and `commit` runs `txn BLOCK` with
// the lines. In between, `show`, `drop N`, `edit N LINE` and `abort` work on them.

// block is a transaction that is being written. It is replaced, never changed; its successor appends to lines.
type block struct {
	command string // the word that has opened it
	lines   []string
	size    int // of all lines that were added
	// spoiled: a command of a script has failed since `txn`, so a line may be missing.
	spoiled bool
}

// blockWords are the words that only an open transaction knows, for hints, completion and `help`.
var blockWords = command.Table{{Commands: []*command.Command{
	{Name: "if", Args: "value|mod|create|version|lease|absent|present KEY [RELATION] [VALUE]",
		Help: "Add a condition.", InTransaction: command.JoinsTransaction},
	{Name: "else", Help: "Begin the lines that run if a condition fails.", InTransaction: command.JoinsTransaction},
	{Name: "commit", Help: "Send the transaction.", InTransaction: command.BesideTransaction},
	{Name: "abort", Help: "Discard the transaction."},
	{Name: "show", Help: "List the lines of the transaction."},
	{Name: "drop", Args: "N", Help: "Remove a line of the transaction."},
	{Name: "edit", Args: "N COMMAND…", Help: "Replace a line of the transaction."},
}}}

// takesBlock reports whether a command runs a transaction. Its name alone opens one, and `commit` runs the command.
func takesBlock(c *command.Command) bool { return c.Args == "BLOCK" }

// roleOf returns what a statement with this first word does while a transaction is open.
func roleOf(table command.Table, word string) command.TransactionRole {
	if c, _, err := slices.Concat(blockWords, table).Find([]string{word}); err == nil {
		return c.InTransaction
	}
	return 0
}

// offered returns the commands that can be typed now.
func (s *Session) offered() command.Table {
	if s.block.Load() == nil {
		return s.table
	}
	usual := slices.DeleteFunc(s.table.WithHidden(), func(c *command.Command) bool { return c.InTransaction == 0 })
	return append(slices.Clone(blockWords), command.Group{Commands: usual})
}

// blockStatus describes the open transaction for the prompt. It returns "" if none is open.
func (m *memory) blockStatus() string {
	open := m.block.Load()
	if open == nil {
		return ""
	}
	return "txn: " + words.Count(len(open.lines), "line")
}

// collects reports whether a statement opens a transaction or belongs to the open one.
func (s *Session) collects(st syntax.Statement) bool {
	if s.block.Load() != nil {
		return roleOf(s.table, st.Words[0].Text) != command.BesideTransaction
	}
	if s.Single || len(st.Words) > 1 || st.Words[0].Literal {
		return false
	}
	c, _, err := s.table.Find([]string{st.Text})
	return err == nil && takesBlock(c)
}

// collect reads such a statement. It returns a call that stores the transaction, and answers.
func (s *Session) collect(env *command.Env, st syntax.Statement) (*call, error) {
	next, answer := &block{command: st.Text}, any(nil)
	if open := s.block.Load(); open != nil {
		var err error
		if next, answer, err = s.editBlock(*open, st.Words); err != nil {
			return new(call), err
		}
	} else if env.Audience.Interactive() {
		env.Note("The transaction is open. Type its lines: if, put, get, delete, list, else. " +
			"Then `commit` sends them, and `abort` discards them.")
	}
	store := func(context.Context, *command.Env, []string) (any, error) {
		s.block.Store(next)
		return answer, nil
	}
	return &call{Command: new(command.Command), run: store}, nil
}

// lineOf returns a line of a transaction from its words, and from how they were written. A quoted word after a
// relation keeps its quotes, which make it text instead of a number.
func lineOf(words []string, written []syntax.Word) string {
	last := len(words) - 1
	if words[0] == "if" && written[last].Quoted && syntax.Quote(words[last]) == words[last] {
		return Quote(words[:last]) + " '" + words[last] + "'"
	}
	return Quote(words)
}

// editBlock returns a transaction as it is after a statement, nil after `abort`, and the answer to the statement.
func (s *Session) editBlock(b block, written []syntax.Word) (next *block, answer any, err error) {
	words := make([]string, len(written))
	for i, w := range written {
		if words[i], err = w.Expand(s.Value); err != nil {
			return nil, nil, err
		}
	}
	number, _ := command.Uint[uint64](command.First(words[1:]))
	exists := number > 0 && number <= uint64(len(b.lines))
	switch name := words[0]; {
	case roleOf(s.table, name) == command.JoinsTransaction:
		line := lineOf(words, written)
		b.lines, b.size = append(b.lines, line), b.size+len(line)
		err = cmp.Or(checkBlock(len(b.lines), b.size), s.checkLine(written))
	case name == "abort":
		return nil, nil, nil
	case name == "show":
		numbered := []string{}
		for i, line := range b.lines {
			numbered = append(numbered, fmt.Sprintf("%d  %s", i+1, line))
		}
		answer = numbered
	case name == "drop" && exists && len(words) == 2:
		b.lines = slices.Delete(slices.Clone(b.lines), int(number-1), int(number))
	case name == "edit" && exists && len(words) > 2:
		b.lines = slices.Clone(b.lines)
		b.lines[number-1], err = lineOf(words[2:], written[2:]), s.checkLine(written[2:])
	case name == "drop" || name == "edit":
		err = command.Misuse("write `drop N` or `edit N LINE`, with a number that `show` prints")
	default:
		err = command.Misuse("%s does not work in a transaction; end it with `commit` or `abort`", name)
	}
	return &b, answer, err
}

// parseCommit parses `commit` as `txn` with the lines. For a person, a transaction that fails stays open.
func (s *Session) parseCommit(env *command.Env, st syntax.Statement, b *block) (*call, error) {
	if b.spoiled {
		s.block.Store(nil)
		return new(call), command.Misuse("a line of the transaction has failed, so nothing was sent")
	}
	whole := b.command + " " + syntax.Quote(strings.Join(b.lines, "\n"))
	c, err := s.parseCommand(env, replaceStart(st, len("commit"), whole))
	run := c.run
	c.run = func(ctx context.Context, env *command.Env, args []string) (any, error) {
		answer, err := run(ctx, env, args)
		if err == nil || !env.Audience.Interactive() || s.script != nil {
			s.block.Store(nil)
		}
		return answer, err
	}
	return c, err
}

// failOpenTransaction keeps a script from committing the open transaction after an error.
func (s *Session) failOpenTransaction(err error) {
	if b := s.block.Load(); b != nil && err != nil && (!s.Env.Audience.Interactive() || s.script != nil) {
		s.block.Store(&block{b.command, b.lines, b.size, true})
	}
}

// endScript returns the exit code of a script, which fails if it leaves a transaction open.
func (s *Session) endScript(code int) int {
	if s.Env.Audience.Interactive() || s.block.Swap(nil) == nil || code != 0 {
		return code
	}
	return s.conclude(command.Misuse("`txn` is not followed by `commit`, so nothing was sent"), 0, "")
}
