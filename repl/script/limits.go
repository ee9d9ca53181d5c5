package script

import (
	"kv/repl/command"
	"kv/repl/syntax"
)

// The limits of scripts, beside those of package syntax. repl/DESIGN.md states them.
const (
	maxDepth      = 20       // commands that run inside of each other, as with set, expect, every and source
	maxText       = 16 << 20 // bytes of a transaction, and of the variables in one command; the largest value
	maxKept       = 64 << 20 // bytes of an answer that set or expect keeps, and of all variables
	maxPlainWord  = 2 << 20  // bytes of an answer that may be pasted into code; above the default limit of a value
	maxBlockLines = 10_000   // as many as a cluster allows in a branch by default
)

// checkLimits refuses a statement, or the lines of a transaction, before their variables are put in.
func (s *Session) checkLimits(all ...syntax.Statement) error {
	size := 0
	for _, st := range all {
		for _, w := range st.Words {
			for _, name := range w.Variables() {
				value, _ := s.Value(name) // the command reports the error
				size += len(value)
			}
		}
	}
	switch {
	case s.depth > maxDepth:
		return command.Misuse("more than %d commands and scripts run inside of each other", maxDepth)
	case size > maxText:
		return command.Misuse("the variables in this command have more than %d MiB", maxText>>20)
	}
	return checkBlock(len(all), 0)
}

func checkBlock(lines, size int) error {
	if lines > maxBlockLines || size > maxText {
		return command.Misuse("the transaction has more than %d lines or %d MiB; split it", maxBlockLines, maxText>>20)
	}
	return nil
}

// keptText is an answer in memory, which may have no end.
type keptText []byte

// Write implements io.Writer. Once it has failed, it always fails.
func (k *keptText) Write(b []byte) (int, error) {
	*k = append(*k, b[:min(len(b), maxKept+1-len(*k))]...)
	if len(*k) > maxKept {
		return 0, command.Misuse("the answer has more than %d MiB, too much to keep; write it to a file", maxKept>>20)
	}
	return len(b), nil
}
