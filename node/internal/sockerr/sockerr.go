// Package sockerr recognizes the errors of sockets on every system. On Windows, package syscall has constants such as
// ECONNREFUSED, but Winsock returns other numbers.
package sockerr

import (
	"errors"
	"syscall"
)

// Winsock's WSAEADDRINUSE and WSAECONNREFUSED. No other system has errors with such high numbers.
const (
	winsockInUse   = syscall.Errno(10048)
	winsockRefused = syscall.Errno(10061)
)

// InUse reports whether a listener has failed because another one has its address.
func InUse(err error) bool {
	return errors.Is(err, syscall.EADDRINUSE) || errors.Is(err, winsockInUse)
}

// Refused reports whether a connection has failed because nothing listens at its address.
func Refused(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, winsockRefused)
}
