package session

import "net"

// PagePort lets a test in virtual time serve the page of a session. A wait for a real socket would stop its clock.
// It is a value of a command.State.
type PagePort struct {
	// Listen opens the listeners of the page. If it is nil, the page listens on loopback.
	Listen func() ([]net.Listener, error)
}
