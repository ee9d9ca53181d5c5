package lessonfile

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"kv/client"
	"kv/internal/words"
	"kv/repl/syntax"
)

// Variables are the values of some variables, by their names.
type Variables map[string]string

// value returns the value of a variable, or an error if it has none yet.
func (v Variables) value(name string) (string, error) {
	value, known := v[name]
	if !known {
		return "", errors.New("the variable has no value yet")
	}
	return value, nil
}

// guess is like value, but takes 1 for a missing value. That is valid as a key, a number and a time to live.
func (v Variables) guess(name string) (string, error) { return cmp.Or(v[name], "1"), nil }

// substitute returns a statement with the values of its variables. A word stays as it is if valueOf fails for it.
func substitute(st syntax.Statement, valueOf func(name string) (string, error)) string {
	text, end := st.Text, len(st.Text)
	for _, w := range slices.Backward(st.Words) {
		if expanded, err := w.Expand(valueOf); err == nil && expanded != w.Text {
			text = text[:w.At] + syntax.Quote(expanded) + " " + text[end:]
		}
		end = w.At
	}
	return text
}

// variablePattern matches a variable in the prose of a lesson.
var variablePattern = words.Regexp(`\$\w+|\$\{\w+\}`)

// putInProse returns a text with the values of its variables, as a person would type them.
func (v Variables) putInProse(text string) string {
	return variablePattern().ReplaceAllStringFunc(text, func(written string) string {
		value, known := v[strings.Trim(written, "${}")]
		if !known {
			return written
		}
		return syntax.Quote(value)
	})
}

// sets returns the name of the variable that an instruction sets, "" for none.
func (in Instruction) sets() string {
	if len(in.Words) < 3 || !in.Words[0].Keyword("set") {
		return ""
	}
	return in.Words[1].Text
}

// Constants returns the variables that the preparation has set in a session, and that no step sets again.
func (l *Lesson) Constants(valueOf func(name string) (string, error)) Variables {
	v := make(Variables)
	for i, in := range l.Instructions(len(l.Steps)) {
		value, err := valueOf(in.sets())
		if i >= len(l.Prepare) {
			delete(v, in.sets())
		} else if err == nil {
			v[in.sets()] = value
		}
	}
	return v
}

// Bind returns the lesson with the actions of its instructions. Its steps have the values of the constants in the place
// of their names: the shell and the page have separate variables, and a person may go on at either.
func (l *Lesson) Bind(parser Parser, constants Variables) *Lesson {
	known := make(Variables)
	maps.Copy(known, constants)
	bindAll := func(script []Instruction, constants Variables) []Instruction {
		script = slices.Clone(script)
		for i, in := range script {
			resolved, err := in.withText(substitute(in.Statement, constants.value))
			if err == nil {
				script[i] = resolved
			}
			script[i].Action, _ = guessAction(parser, script[i].Command, known) // slips reports the error
			if !script[i].Action.onlyLooks() {
				script[i].Role = Act // kv would try a goal five times a second
			}
			if len(in.Words) == 3 && in.sets() != "" && !strings.Contains(in.Text, "$") {
				known[in.sets()] = in.Words[2].Text // it may be a key
			}
		}
		return script
	}
	bound := *l
	bound.Prepare, bound.Steps = bindAll(l.Prepare, nil), slices.Clone(l.Steps)
	bound.Goal = constants.putInProse(l.Goal)
	for i, s := range l.Steps {
		s.Script = bindAll(s.Script, constants)
		s.Task, s.Explanation = constants.putInProse(s.Task), constants.putInProse(s.Explanation)
		if s.Prediction != nil {
			s.Prediction = &Prediction{slices.Clone(s.Prediction.Choices), s.Prediction.Right}
			for j, choice := range s.Prediction.Choices {
				s.Prediction.Choices[j] = constants.putInProse(choice)
			}
		}
		bound.Steps[i] = s
	}
	return &bound
}

// guessAction parses a command before all of its variables have values.
func guessAction(parser Parser, text string, known Variables) (Action, error) {
	statements, err := syntax.Parse(text)
	if err != nil || len(statements) != 1 {
		return Action{}, err
	}
	return ParseAction(parser, substitute(statements[0], known.guess))
}

// WrittenKeys returns the keys that a bound lesson writes or deletes.
func (l *Lesson) WrittenKeys() []client.Range {
	var written []client.Range
	for _, in := range l.Instructions(len(l.Steps)) {
		if in.Action.Writes() {
			written = append(written, in.Action.keys...)
		}
	}
	return slices.Compact(written)
}

// Puts reports whether a bound lesson has a `put` of a key.
func (l *Lesson) Puts(key string) bool {
	puts := func(in Instruction) bool { return in.Action.Name == "put" && in.Action.Uses(Only(key)) }
	return slices.ContainsFunc(l.Instructions(len(l.Steps)), puts)
}
