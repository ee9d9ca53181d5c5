// Package pageport lets a test in virtual time serve the page of a session. A wait for a real socket would stop
// its clock.
package pageport

import "net"

// Port is a value of the State of a session.
type Port struct {
	// Listen opens the listeners of the page. If it is nil, the page listens on loopback.
	Listen func() ([]net.Listener, error)
}
