// Package running tells the page and the lessons what a session runs in the background.
package running

import "sync/atomic"

// Load is true while the command `load` runs a load. It is a value of a command.State.
type Load struct{ atomic.Bool }
