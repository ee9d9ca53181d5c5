package session

import "sync/atomic"

// Load is true while the command `load` runs a load. It is a value of a command.State.
type Load struct{ atomic.Bool }
