package script

import "kv/repl/syntax"

// checkCutOff calls Command.CheckRest with the statement after st, unless that is a command.
func (s *Session) checkCutOff(st syntax.Statement, later []syntax.Statement) error {
	if len(later) == 0 {
		return nil
	}
	found, _, unknown := s.find(st.Words)
	if unknown != nil || found.CheckRest == nil {
		return nil
	}
	_, _, unknown = s.find(withoutKV(later[0]).Words)
	if unknown == nil {
		return nil
	}
	return found.CheckRest(later[0].Text)
}
