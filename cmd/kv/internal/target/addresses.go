package target

import (
	"net"
	"strings"

	"kv/proto/dial"
)

// Split returns the words of lists, which commas or spaces separate.
func Split(lists ...string) []string {
	return strings.FieldsFunc(strings.Join(lists, ","), func(r rune) bool { return r == ',' || r == ' ' })
}

// Addresses returns the client addresses in lists as HOST:PORT; see dial.Address.
func Addresses(lists ...string) []string {
	addresses := Split(lists...)
	for i, a := range addresses {
		addresses[i] = dial.Address(a)
	}
	return addresses
}

// IsLoopback reports whether HOST:PORT is on this machine alone.
func IsLoopback(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}
