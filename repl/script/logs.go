package script

import (
	"kv/repl/command"
	"kv/repl/lab"
	"kv/repl/syntax"
)

// Courses print `;` and `|` between logs, but in the shell both end the arguments of a command.

func takesLogs(c *command.Command) bool {
	params := command.ParseSignature(c.Args)
	return len(params) > 0 && params[0].Name == command.Log
}

// checkLogsAfter returns an error if a statement takes logs, and the first of the later statements is one more log.
func (s *Session) checkLogsAfter(st syntax.Statement, later []syntax.Statement) error {
	if len(later) == 0 {
		return nil
	}
	found, _, unknown := s.find(st.Words)
	if unknown != nil || !takesLogs(found) {
		return nil
	}
	_, _, unknown = s.find(withoutKV(later[0]).Words)
	if unknown == nil {
		return nil
	}
	return lab.CheckCutLogs(later[0].Text)
}

// checkLogsInReader returns an error if a call takes logs, and has one more log in the place of a program.
func (c *call) checkLogsInReader() error {
	if c.reader == "" || !takesLogs(c.Command) {
		return nil
	}
	return lab.CheckCutLogs(c.reader)
}
