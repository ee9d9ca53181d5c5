package lessonfile

import (
	"slices"
	"strings"
	"time"

	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/syntax"
)

// Role is what an instruction means for its step.
type Role int

const (
	// Act: the person has to run the command, unless they reach the goals of the step in another way.
	Act Role = iota
	// Goal: the step is done once this expectation and the other goals have held, in their order.
	Goal
	// Wait: a script waits for this expectation before the first command of the step.
	Wait
)

// Instruction is a statement of a lesson.
type Instruction struct {
	syntax.Statement
	Role Role
	// Command is the statement without what it expects.
	Command string
	// Action is the parsed command. It is set by Lesson.Bind.
	Action Action

	// The other fields are set only if the statement begins with `expect`.

	Expects  bool
	operator string        // such as ==, succeeds or fails
	want     string        // what the answer is compared with, or the name of the error; may be ""
	Within   time.Duration // how long the expectation may take
	Once     string        // the statement without `within`
	until    string        // the comment behind the statement, if that begins with "until"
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
		return in, err
	}
	in.Text, in.Words, in.Command = text, statements[0].Words, text
	if !in.Words[0].Keyword("expect") || len(in.Words) == 1 {
		return in, nil
	}
	begin := in.Words[1].At
	in.Command, _, err = script.Expected(text[begin:])
	if err != nil {
		return in, err
	}
	in.Expects, in.operator, in.Once = true, "succeeds", text
	// What follows the command is `[OPERATOR [with] [WORD]] [@all] [within TIME] [@all]`. script.Expected has checked
	// it.
	rest := slices.DeleteFunc(slices.Clone(in.Words), func(w syntax.Word) bool { return w.At < begin+len(in.Command) })
	isWithin := func(w syntax.Word) bool { return w.Keyword("within") }
	if i := slices.IndexFunc(rest, isWithin); i >= 0 && i+1 < len(rest) {
		in.Within, _ = command.Seconds(rest[i+1].Text)
		in.Once = text[:rest[i].At] + strings.Join(syntax.Texts(rest[i+2:]), " ")
		rest = rest[:i]
	}
	if len(rest) > 0 {
		in.operator, rest = rest[0].Text, rest[1:]
	}
	if in.Fails() {
		isName := func(w syntax.Word) bool { return slices.Contains(print.ErrorNames(), w.Text) }
		rest = slices.DeleteFunc(rest, func(w syntax.Word) bool { return !isName(w) })
	}
	in.want = command.First(syntax.Texts(rest))
	return in, nil
}

// assignRoles gives the instructions of a step their roles. A step with expectations only is about their commands.
func assignRoles(script []Instruction) {
	first := slices.IndexFunc(script, func(in Instruction) bool { return !in.Expects })
	for i := range script {
		switch {
		case first < 0 || !script[i].Expects:
			script[i].Role = Act
		case i < first:
			script[i].Role = Wait
		default:
			script[i].Role = Goal
		}
	}
}

// Condition returns the question to the nodes whether an expectation is met now.
func (in Instruction) Condition() Condition { return Condition{Expectation: in.Once[in.Words[1].At:]} }

// Fails reports whether the command has to fail.
func (in Instruction) Fails() bool { return in.operator == "fails" }

// Compares reports whether the instruction expects a certain answer.
func (in Instruction) Compares() bool { return in.Expects && !in.Fails() && in.operator != "succeeds" }

// Allows reports whether the command may end with an error, or with nil.
func (in Instruction) Allows(err error) bool {
	if !in.Fails() {
		return err == nil
	}
	return err != nil && (in.want == "" || print.HasName(err, in.want))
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
	case in.operator == "==" && in.want != "":
		return "until " + subject + " answers " + Code(in.want)
	case in.operator == "!=" && in.want != "":
		return "until " + subject + " no longer answers " + Code(in.want)
	}
	return "until " + subject + " shows the result of this step"
}

// codeRunes is how much of a command a remark repeats.
const codeRunes = 60

// Code returns a text between backticks, on one line and at most codeRunes long.
func Code(text string) string {
	if runes := []rune(text); len(runes) > codeRunes {
		text = string(runes[:codeRunes]) + "…"
	}
	return "`" + print.Visible(strings.NewReplacer("`", "'", "\n", " ").Replace(text)) + "`"
}
