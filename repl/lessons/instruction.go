package lessons

import (
	"slices"
	"strings"
	"time"

	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/syntax"
)

// role is what an instruction means for its step.
type role int

const (
	// act: the person has to run the command, unless they reach the goals of the step in another way.
	act role = iota
	// goal: the step is done once this expectation and the other goals have held, in their order.
	goal
	// wait: a script waits for this expectation before the first command of the step.
	wait
)

// instruction is a statement of a lesson.
type instruction struct {
	syntax.Statement
	role role
	// command is the statement without what it expects.
	command string
	// action is the parsed command. It is set by lesson.bind.
	action action

	// The other fields are set only if the statement begins with `expect`.

	expects  bool
	operator string        // such as ==, succeeds or fails
	want     string        // what the answer is compared with, or the name of the error; may be ""
	within   time.Duration // how long the expectation may take
	once     string        // the statement without `within`
	until    string        // the comment behind the statement, if that begins with "until"
}

// readInstruction reads a statement of a script that has these lines.
func readInstruction(st syntax.Statement, lines []string) (instruction, error) {
	in, err := instruction{Statement: st}.withText(st.Text)
	if last := st.Line - 1 + strings.Count(st.Text, "\n"); in.expects && last < len(lines) {
		if _, comment, ok := strings.Cut(lines[last], " # until "); ok {
			in.until = "until " + strings.TrimSuffix(strings.TrimSpace(comment), ".")
		}
	}
	return in, err
}

// withText returns the instruction with another statement.
func (in instruction) withText(text string) (instruction, error) {
	statements, err := syntax.Parse(text)
	if err != nil || len(statements) != 1 {
		return in, err
	}
	in.Text, in.Words, in.command = text, statements[0].Words, text
	if !in.Words[0].Keyword("expect") || len(in.Words) == 1 {
		return in, nil
	}
	begin := in.Words[1].At
	in.command, _, err = script.Expected(text[begin:])
	if err != nil {
		return in, err
	}
	in.expects, in.operator, in.once = true, "succeeds", text
	// What follows the command is `[OPERATOR [with] [WORD]] [@all] [within TIME] [@all]`. script.Expected has checked
	// it.
	rest := slices.DeleteFunc(slices.Clone(in.Words), func(w syntax.Word) bool { return w.At < begin+len(in.command) })
	isWithin := func(w syntax.Word) bool { return w.Keyword("within") }
	if i := slices.IndexFunc(rest, isWithin); i >= 0 && i+1 < len(rest) {
		in.within, _ = command.Seconds(rest[i+1].Text)
		in.once = text[:rest[i].At] + strings.Join(syntax.Texts(rest[i+2:]), " ")
		rest = rest[:i]
	}
	if len(rest) > 0 {
		in.operator, rest = rest[0].Text, rest[1:]
	}
	if in.fails() {
		isName := func(w syntax.Word) bool { return slices.Contains(print.ErrorNames(), w.Text) }
		rest = slices.DeleteFunc(rest, func(w syntax.Word) bool { return !isName(w) })
	}
	in.want = command.First(syntax.Texts(rest))
	return in, nil
}

// assignRoles gives the instructions of a step their roles. A step with expectations only is about their commands.
func assignRoles(script []instruction) {
	first := slices.IndexFunc(script, func(in instruction) bool { return !in.expects })
	for i := range script {
		switch {
		case first < 0 || !script[i].expects:
			script[i].role = act
		case i < first:
			script[i].role = wait
		default:
			script[i].role = goal
		}
	}
}

func (in instruction) fails() bool { return in.operator == "fails" }

// compares reports whether the instruction expects a certain answer.
func (in instruction) compares() bool { return in.expects && !in.fails() && in.operator != "succeeds" }

// allows reports whether the command may end with an error, or with nil.
func (in instruction) allows(err error) bool {
	if !in.fails() {
		return err == nil
	}
	return err != nil && (in.want == "" || print.HasName(err, in.want))
}

// awaited says in plain words what an expectation waits for, as in "until `get city` answers Lima". It never shows a
// pattern.
func (in instruction) awaited() string {
	if in.until != "" {
		return in.until
	}
	subject := "the lesson's check"
	if in.action.Name != "" {
		words := []string{in.action.Name}
		for _, arg := range in.action.Args {
			words = append(words, syntax.Quote(arg))
		}
		subject = code(strings.Join(words, " "))
	}
	switch {
	case in.fails():
		return "until " + subject + " fails"
	case !in.compares():
		return "until " + subject + " succeeds"
	case in.operator == "==" && in.want != "":
		return "until " + subject + " answers " + code(in.want)
	case in.operator == "!=" && in.want != "":
		return "until " + subject + " no longer answers " + code(in.want)
	}
	return "until " + subject + " shows the result of this step"
}

// codeRunes is how much of a command a remark repeats.
const codeRunes = 60

// code returns a text between backticks, on one line and at most codeRunes long.
func code(text string) string {
	if runes := []rune(text); len(runes) > codeRunes {
		text = string(runes[:codeRunes]) + "…"
	}
	return "`" + print.Visible(strings.NewReplacer("`", "'", "\n", " ").Replace(text)) + "`"
}
