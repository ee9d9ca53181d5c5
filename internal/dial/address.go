package dial

import (
	"cmp"
	"net"
	"net/netip"
	"strings"

	"kv/internal/words"
)

var (
	hostName   = words.Regexp(`^[\w.-]+$`)
	portNumber = words.Regexp(`^\d+$`)
	// escapedZone is the beginning of the zone of an IPv6 address as a URL has it (RFC 6874).
	escapedZone = words.Regexp(`%25([a-zA-Z])`)
)

// Address returns HOST:PORT for the ways in which people write a client address: http://localhost:8081, :8081, 8081,
// or a host without the default port 8080. It returns other texts as they are.
func Address(text string) string {
	address := escapedZone.ReplaceAllString(text, "%$1")
	for _, scheme := range []string{"http://", "https://"} {
		if rest, ok := strings.CutPrefix(address, scheme); ok {
			address = strings.TrimSuffix(rest, "/")
			break
		}
	}
	if host, port, err := net.SplitHostPort(address); err == nil && portNumber.MatchString(port) {
		return net.JoinHostPort(cmp.Or(host, "localhost"), port)
	}
	host := address
	if strings.HasPrefix(host, "[") && strings.HasSuffix(host, "]") {
		host = host[1 : len(host)-1]
	}
	switch ip, err := netip.ParseAddr(host); {
	case portNumber.MatchString(address):
		return "localhost:" + address
	case hostName.MatchString(address), err == nil && (ip.Zone() == "" || hostName.MatchString(ip.Zone())):
		return net.JoinHostPort(host, "8080")
	}
	return text
}

// Target returns the target of grpc.NewClient for HOST:PORT. It is a URL, in which the % before a zone must be escaped.
// Its scheme leaves names to the dialer: gRPC's own resolver would ask DNS again only after 30 s.
func Target(address string) string {
	if !escapedZone.MatchString(address) {
		address = strings.ReplaceAll(address, "%", "%25")
	}
	return "passthrough:///" + address
}
