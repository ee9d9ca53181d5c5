package dial

import (
	"errors"
	"net"
	"syscall"
	"time"
)

// winsockNotConnected is WSAENOTCONN.
const winsockNotConnected = syscall.Errno(10057)

// steadyListener skips a connection that has ended before it was accepted. On Windows, package net knows only some
// errors of such a connection, and a server would take the others for the end of its port.
type steadyListener struct{ deadlineListener }

// deadlineListener is a net.TCPListener. A node sets a deadline to hand its port from one server to another.
type deadlineListener interface {
	net.Listener
	SetDeadline(time.Time) error
}

// Accept implements net.Listener.
func (l steadyListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.deadlineListener.Accept()
		if !IsReset(err) && !errors.Is(err, winsockNotConnected) {
			return conn, err
		}
	}
}
