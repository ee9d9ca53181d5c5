package script

import (
	"context"
	"slices"
	"time"

	"kv/repl/command"
	"kv/repl/syntax"
)

// memberWait is the longest that an expectation waits for one member.
const memberWait = 2 * time.Second

// address finds out whether the expectation is about each member, also if @all stands before the operator.
func (s *Session) address(env *command.Env, e *Expectation) error {
	statements, _ := syntax.Parse(e.Command) // it is a part of a statement
	st := statements[0]
	last := st.Words[len(st.Words)-1]
	if e.Address == "" && !last.Keyword("@all") {
		return nil
	}
	c, err := s.parseCommand(new(*env), st)
	addressable := c.Command != nil && c.On("") != nil
	switch {
	case e.Address == "" && err == nil && addressable && !slices.Contains(c.args, "@all"):
		e.Command, e.Address = st.Text[:last.At], "@all"
	case e.Address == "" || addressable || c.Command == nil:
	default:
		return command.Misuse("%s does not work with %s", c.Name, e.Address)
	}
	return nil
}

// look runs the command of an expectation once, and returns its answer as a script sees it. If it is about several
// members, that is the first answer that does not meet it, and member is who gave it.
func (s *Session) look(
	ctx context.Context, env *command.Env, e *Expectation, want string,
) (member, found string, err error) {
	if text, ok, err := s.subject(e); ok {
		return "", text, err
	}
	if e.Address == "" {
		found, err = s.plain(ctx, e.Command)
		return "", found, err
	}
	members := []string{e.Address[1:]}
	if e.Address == "@all" {
		m, err := env.Client.Members(ctx)
		if err != nil {
			return "", "", err
		}
		members = m.Names()
	}
	for _, member = range members {
		on := *s
		on.member = member
		waiting, cancel := context.WithTimeout(ctx, memberWait)
		found, err = on.plain(waiting, e.Command)
		if cancel(); !e.Met(found, want, err) {
			break
		}
	}
	return member, found, err
}

// plain runs a command and returns its answer as a script sees it.
func (s *Session) plain(ctx context.Context, text string) (string, error) {
	answer, err := s.Ask(ctx, text)
	if err != nil {
		return "", err
	}
	return new(call).render(answer)
}

// subject returns the text that `expect $a > $b` compares: a variable or a quoted word in the place of the command.
func (s *Session) subject(e *Expectation) (text string, ok bool, err error) {
	statements, _ := syntax.Parse(e.Command) // it is a part of a statement
	words := statements[0].Words
	_, _, unknown := s.table.Find([]string{words[0].Text})
	if unknown == nil || len(words) > 1 || !words[0].Literal || !e.Compares() {
		return "", false, nil
	}
	text, err = words[0].Expand(s.Value)
	return text, true, err
}
