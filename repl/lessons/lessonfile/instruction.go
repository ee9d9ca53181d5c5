package lessonfile

import (
	"cmp"
	"slices"
	"strings"

	"kv/internal/words"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/syntax"
)

// Role is what an instruction means for its step.
type Role int

const (
	// Act: the person has to run the command, unless they reach the goals of the step in another way. In a bound
	// lesson, each command that may change the cluster has this role.
	Act Role = iota
	// Goal: the step is done once this expectation and the other goals have held, in their order.
	Goal
	// Wait: a script waits for this expectation before the first command of the step.
	Wait
)

// Instruction is a statement of a lesson.
type Instruction struct {
	syntax.Statement
	// Expectation has only its Command unless Expects is set. That Command is the statement without what it expects.
	script.Expectation
	Expects bool // the statement begins with `expect`
	Role    Role
	Action  Action // the parsed Command, which Lesson.Bind sets
	until   string // the comment behind an expectation, if that begins with "until"
}

// readInstruction reads a statement of a script that has these lines.
func readInstruction(st syntax.Statement, lines []string) (Instruction, error) {
	in, err := Instruction{Statement: st}.withText(st.Text)
	if last := st.Line - 1 + strings.Count(st.Text, "\n"); in.Expects && last < len(lines) {
		if _, comment, ok := strings.Cut(lines[last], " # until "); ok {
			in.until = "until " + strings.TrimSuffix(strings.TrimSpace(comment), ".")
		}
	}
	return in, err
}

// withText returns the instruction with another statement.
func (in Instruction) withText(text string) (Instruction, error) {
	statements, err := syntax.Parse(text)
	if err != nil || len(statements) != 1 {
		return in, cmp.Or(err, command.Misuse("write one command, not %d", len(statements)))
	}
	in.Text, in.Words, in.Command = statements[0].Text, statements[0].Words, statements[0].Text
	in.Expects = in.Words[0].Keyword("expect") && len(in.Words) > 1
	if in.Expects {
		in.Expectation, err = script.ReadExpectation(in.Text, in.Words[1:])
	}
	return in, err
}

// assignRoles gives the instructions of a step their roles. A step with expectations only is about their commands.
func assignRoles(instructions []Instruction) {
	first := slices.IndexFunc(instructions, func(in Instruction) bool { return !in.Expects })
	for i := range instructions {
		switch {
		case first < 0 || !instructions[i].Expects:
			instructions[i].Role = Act
		case i < first:
			instructions[i].Role = Wait
		default:
			instructions[i].Role = Goal
		}
	}
}

// Awaited says in plain words what an expectation waits for, as in "until `get city` answers Lima". It never shows a
// pattern.
func (in Instruction) Awaited() string {
	if in.until != "" {
		return in.until
	}
	subject := "the lesson's check"
	if in.Action.Name != "" {
		words := []string{in.Action.Name}
		for _, arg := range in.Action.Args {
			words = append(words, syntax.Quote(arg))
		}
		subject = Code(strings.Join(words, " "))
	}
	switch {
	case in.Fails():
		return "until " + subject + " fails"
	case !in.Compares():
		return "until " + subject + " succeeds"
	case in.Operator == "==" && in.Want.Text != "":
		return "until " + subject + " answers " + Code(in.Want.Text)
	case in.Operator == "!=" && in.Want.Text != "":
		return "until " + subject + " no longer answers " + Code(in.Want.Text)
	}
	return "until " + subject + " shows the result of this step"
}

// codeRunes is how much of a command a remark repeats.
const codeRunes = 60

// Code returns a text between backticks, on one line and at most codeRunes long.
func Code(text string) string {
	text = words.Shorten(text, codeRunes)
	return "`" + print.Visible(strings.NewReplacer("`", "'", "\n", " ").Replace(text)) + "`"
}
