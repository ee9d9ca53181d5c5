package command

import (
	"net"
	"net/netip"
	"strconv"
	"strings"

	"kv/client"
	"kv/internal/dial"
)

// endpoint is an address of which a person may have left out the host or the port.
type endpoint struct {
	host, port string // "" if left out
	address    string // HOST:PORT, completed as `join` does
}

// endpointOf reads a word such as 127.0.0.1:8081, http://db2:8080, 8081 or 10.0.0.2. A host without a dot is no
// endpoint, apart from localhost: it looks like a name, and names must not cost a request.
func endpointOf(word string) (p endpoint, ok bool) {
	p.address = dial.Address(word)
	host, port, err := net.SplitHostPort(p.address)
	if err != nil {
		return endpoint{}, false
	}
	_, err = strconv.ParseUint(port, 10, 16)
	switch {
	case err != nil:
		return endpoint{}, false
	case word == port || word == ":"+port:
		p.port = port
	case strings.HasSuffix(strings.TrimSuffix(word, "/"), ":"+port) && host != word:
		p.host, p.port = host, port
	case strings.ContainsAny(word, ".:") || word == "localhost":
		p.host = host
	default:
		return endpoint{}, false
	}
	return p, true
}

// among returns the names of the members whose client address or Raft address fits the endpoint.
func (p endpoint) among(members []client.Member) (names []string) {
	for _, m := range members {
		if p.fits(m.KVAddress) || p.fits(m.RaftAddress) {
			names = append(names, m.Name)
		}
	}
	return names
}

func (p endpoint) fits(address string) bool {
	host, port, err := net.SplitHostPort(dial.Address(address)) // etcd has URLs
	sameHost := p.host == "" || canonical(p.host) == canonical(host)
	return err == nil && sameHost && (p.port == "" || p.port == port)
}

// canonical returns one spelling for the ways to write a host.
func canonical(host string) string {
	ip, err := netip.ParseAddr(host)
	if err == nil {
		host = ip.String()
	}
	if host == "127.0.0.1" || host == "::1" {
		return "localhost"
	}
	return strings.ToLower(host)
}
