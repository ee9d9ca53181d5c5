package repl

// A browser tab has no terminal, and package line does not compile for it.

func isTerminal(any) bool                  { return false }
func terminalSize(any) (columns, rows int) { return 0, 0 }
func disableEcho(any) (restore func())     { return func() {} }
