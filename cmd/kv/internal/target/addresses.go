package target

import (
	"net"
	"slices"
	"strings"

	"kv/internal/dial"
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

// overlap reports whether two lists have an address in common. localhost is 127.0.0.1 and ::1, but 127.0.0.2 may have
// another cluster.
func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(x string) bool {
		return slices.ContainsFunc(b, func(y string) bool { return normal(x) == normal(y) })
	})
}

// localhost has the hosts at which a client reaches a node that listens on localhost.
var localhost = []string{"localhost", "localhost.", "127.0.0.1", "::1", "0.0.0.0", "::"}

func normal(address string) string {
	address = strings.ToLower(address)
	if host, port, _ := net.SplitHostPort(address); slices.Contains(localhost, host) {
		return "localhost:" + port
	}
	return address
}

// isRemote reports whether a connection to an address may leave this machine.
func isRemote(address string) bool { return !IsLoopback(normal(address)) }

func portOf(address string) string {
	_, port, _ := net.SplitHostPort(address)
	return port
}
