package lessons

import (
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"

	"kv/client"
	"kv/repl/command"
	"kv/repl/syntax"
)

// variables are the values of some variables, by their names.
type variables map[string]string

var errUnknownVariable = errors.New("the variable has no value yet")

// anyValue stands for a variable that has no value yet. It is valid as a key, a number and a time to live.
const anyValue = "1"

// put returns a statement with the values of its variables. A word with another variable stays as it is. If guess is
// set, such a variable gets anyValue instead.
func (v variables) put(st syntax.Statement, guess bool) string {
	var text strings.Builder
	for i, w := range st.Words {
		end := len(st.Text)
		if i+1 < len(st.Words) {
			end = st.Words[i+1].At
		}
		written, found := st.Text[w.At:end], false
		expanded, err := w.Expand(func(name string) (string, error) {
			value, known := v[name]
			found = true
			if !known && !guess {
				return "", errUnknownVariable
			} else if !known {
				return anyValue, nil
			}
			return value, nil
		})
		if found && err == nil {
			written = syntax.Quote(expanded) + " "
		}
		text.WriteString(written)
	}
	return strings.TrimSuffix(text.String(), " ")
}

// variablePattern matches a variable in the prose of a lesson.
var variablePattern = regexp.MustCompile(`\$\w+|\$\{\w+\}`)

// putInProse returns a text with the values of its variables, as a person would type them.
func (v variables) putInProse(text string) string {
	return variablePattern.ReplaceAllStringFunc(text, func(written string) string {
		value, known := v[strings.Trim(written, "${}")]
		if !known {
			return written
		}
		return syntax.Quote(value)
	})
}

// sets returns the name of the variable that an instruction sets, "" for none.
func (in instruction) sets() string {
	if len(in.Words) < 3 || !in.Words[0].Keyword("set") {
		return ""
	}
	return in.Words[1].Text
}

// constants returns the variables that the preparation has set in a session, and that no step sets again.
func (l *lesson) constants(env *command.Env) variables {
	v := make(variables)
	for i, in := range l.instructions(len(l.steps)) {
		value, err := env.Value(in.sets())
		if i >= len(l.prepare) {
			delete(v, in.sets())
		} else if err == nil {
			v[in.sets()] = value
		}
	}
	return v
}

// bind returns the lesson with the actions of its instructions. Its steps have the values of the constants in the place
// of their names: the shell and the page have separate variables, and a person may go on at either.
func (l *lesson) bind(env *command.Env, constants variables) *lesson {
	known := make(variables)
	maps.Copy(known, constants)
	bindAll := func(script []instruction, constants variables) []instruction {
		script = slices.Clone(script)
		for i, in := range script {
			resolved, err := in.withText(constants.put(in.Statement, false))
			if err == nil {
				script[i] = resolved
			}
			script[i].action, _ = guessAction(env, script[i].command, known) // slips reports the error
			if len(in.Words) == 3 && in.sets() != "" && !strings.Contains(in.Text, "$") {
				known[in.sets()] = in.Words[2].Text // it may be a key
			}
		}
		return script
	}
	bound := *l
	bound.prepare, bound.steps = bindAll(l.prepare, nil), slices.Clone(l.steps)
	bound.goal = constants.putInProse(l.goal)
	for i, s := range l.steps {
		s.script = bindAll(s.script, constants)
		s.task, s.explanation = constants.putInProse(s.task), constants.putInProse(s.explanation)
		if s.prediction != nil {
			s.prediction = &prediction{slices.Clone(s.prediction.choices), s.prediction.right}
			for j, choice := range s.prediction.choices {
				s.prediction.choices[j] = constants.putInProse(choice)
			}
		}
		bound.steps[i] = s
	}
	return &bound
}

// guessAction parses a command before all of its variables have values.
func guessAction(env *command.Env, text string, known variables) (action, error) {
	statements, err := syntax.Parse(text)
	if err != nil || len(statements) != 1 {
		return action{}, err
	}
	return parseAction(env, known.put(statements[0], true))
}

// writtenKeys returns the keys that a bound lesson writes or deletes.
func (l *lesson) writtenKeys() []client.Range {
	seen := make(map[client.Range]bool)
	for _, in := range l.instructions(len(l.steps)) {
		for _, keys := range in.action.keys {
			if in.action.writes() {
				seen[keys] = true
			}
		}
	}
	return slices.Collect(maps.Keys(seen))
}
