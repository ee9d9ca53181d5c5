package dial

import (
	"errors"
	"syscall"
)

// This file recognizes the errors of sockets on every system. On Windows, package syscall has constants such as
// ECONNREFUSED, but Winsock returns other numbers.

// The numbers of Winsock. No other system has errors with such high numbers.
const (
	winsockInUse   = syscall.Errno(10048) // WSAEADDRINUSE
	winsockAborted = syscall.Errno(10053) // WSAECONNABORTED, where other systems have EPIPE
	winsockReset   = syscall.Errno(10054) // WSAECONNRESET
	winsockRefused = syscall.Errno(10061) // WSAECONNREFUSED
)

// IsInUse reports whether a listener has failed because another one has its address.
func IsInUse(err error) bool {
	return errors.Is(err, syscall.EADDRINUSE) || errors.Is(err, winsockInUse)
}

// IsRefused reports whether a connection has failed because nothing listens at its address.
func IsRefused(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, winsockRefused)
}

// IsReset reports whether a read or a write has failed because the other side has dropped the connection.
func IsReset(err error) bool {
	return errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) ||
		errors.Is(err, winsockReset) || errors.Is(err, winsockAborted)
}
