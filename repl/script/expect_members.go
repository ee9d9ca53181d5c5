package script

import (
	"context"
	"slices"
	"time"

	"kv/repl/command"
	"kv/repl/internal/signature"
	"kv/repl/print"
	"kv/repl/syntax"
)

// memberWait is the longest that an expectation waits for one member.
const memberWait = 2 * time.Second

// isAddress reports whether a word is @MEMBER or @all.
func isAddress(w syntax.Word) bool { return !w.Literal && len(w.Text) > 1 && w.Text[0] == '@' }

// address finds out whether the expectation is about each member, also if @all stands before the operator.
func (s *Session) address(env *command.Env, e *expectation) error {
	statements, _ := syntax.Parse(e.command) // it is a part of a statement
	st := statements[0]
	last := st.Words[len(st.Words)-1]
	if e.address == "" && !last.Keyword("@all") {
		return nil
	}
	c, err := s.parseCommand(new(*env), st)
	addressable := c.Command != nil && c.On("") != nil
	switch {
	case e.address == "" && err == nil && addressable && !slices.Contains(c.args, "@all"):
		e.command, e.address = st.Text[:last.At], "@all"
	case e.address == "" || addressable || c.Command == nil:
	case signature.Parse(c.Args).Offers("@all"): // the command compares the members itself
		e.command, e.address = e.command+" "+e.address, ""
	default:
		return command.Misuse("%s does not work with %s", c.Name, e.address)
	}
	return nil
}

// look runs the command of an expectation once, and returns its answer as a script sees it. If it is about several
// members, that is the first answer that does not meet it, and member is who gave it.
func (s *Session) look(ctx context.Context, env *command.Env, e *expectation, want string) (member, found string, err error) {
	if text, ok, err := s.subject(e); ok {
		return "", text, err
	}
	if e.address == "" {
		found, err = s.plain(ctx, e.command)
		return "", found, err
	}
	members := []string{e.address[1:]}
	if e.address == "@all" {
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
		found, err = on.plain(waiting, e.command)
		if cancel(); !e.met(found, want, err) {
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
	return print.Render(answer, print.Plain)
}

// subject returns the text that `expect $a > $b` compares: a variable or a quoted word in the place of the command.
func (s *Session) subject(e *expectation) (text string, ok bool, err error) {
	statements, _ := syntax.Parse(e.command) // it is a part of a statement
	words := statements[0].Words
	if _, _, unknown := s.table.Find([]string{words[0].Text}); unknown == nil || len(words) > 1 || !words[0].Literal || comparisons[e.operator] == nil {
		return "", false, nil
	}
	text, err = words[0].Expand(s.Value)
	return text, true, err
}
