package advice

import (
	"errors"
	"strings"

	"kv/client"
	"kv/proto/kverr"
	"kv/repl/print"
)

// adviseStart tells a person whose command has reached no member how to start a node, if none runs.
func (l *Line) adviseStart(err error) error {
	verdict, isVerdict := errors.AsType[*print.VerdictError](err)
	unreachable := errors.Is(err, client.ErrUnreachable) || (isVerdict && verdict.Kind == print.Unavailable)
	if !unreachable || (!l.Interactive && !l.Single) || l.NoNode == nil || kverr.AdviceOf(err) != "" {
		return err
	}
	if l.Env.Playground != nil || len(l.Env.Client.Addresses()) != 1 { // the shell knows the members
		return err
	}
	advice := l.NoNode()
	if isVerdict && advice != "" { // a verdict has its advice in its text, after the first line
		finding, _, _ := strings.Cut(verdict.Text, "\n")
		return &print.VerdictError{Text: finding + "\n" + advice, Kind: verdict.Kind}
	}
	return kverr.Advise(err, advice)
}

// Reword returns a hint with the commands that the reader of a printer can run.
func Reword(p *print.Printer, hint string) string {
	if p.Reword == nil {
		return hint
	}
	return p.Reword(hint)
}
