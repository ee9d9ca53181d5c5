//go:build !js

package repl

import "kv/repl/line"

var isTerminal, terminalSize, disableEcho = line.IsTerminal, line.Size, line.DisableEcho
