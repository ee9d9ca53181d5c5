package command

import (
	"cmp"
	"net"
	"regexp"
	"strings"
)

var (
	hostName   = regexp.MustCompile(`^[\w.-]+$`)
	portNumber = regexp.MustCompile(`^\d+$`)
)

// Address returns HOST:PORT for the ways in which people write a client address: http://localhost:8081, :8081, 8081,
// or a host without the default port 8080. It returns other texts as they are.
func Address(text string) string {
	address := text
	for _, scheme := range []string{"http://", "https://"} {
		if rest, ok := strings.CutPrefix(text, scheme); ok {
			address = strings.TrimSuffix(rest, "/")
		}
	}
	if host, port, err := net.SplitHostPort(address); err == nil && portNumber.MatchString(port) {
		return net.JoinHostPort(cmp.Or(host, "localhost"), port)
	}
	switch host := strings.Trim(address, "[]"); {
	case portNumber.MatchString(address):
		return "localhost:" + address
	case hostName.MatchString(address) || net.ParseIP(host) != nil:
		return net.JoinHostPort(host, "8080")
	}
	return text
}
