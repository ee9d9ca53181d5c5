package dial

import (
	"context"
	"net"
	"slices"
	"strings"
)

// Each returns IP:PORT for each address of a name that stands for several nodes. For any other HOST:PORT, and for a
// name that cannot be looked up, it returns just that address.
func (t *TCP) Each(ctx context.Context, address string) []string {
	host, _, _ := net.SplitHostPort(address)
	_, _ = t.resolve(ctx, host) // a dial meets the same error
	if all := t.Several(address); all != nil {
		return all
	}
	return []string{address}
}

// Several returns IP:PORT for each IP address that the name in HOST:PORT had at its last lookup, or nil if they all
// belong to one node. One address of IPv4 and one of IPv6 are taken for one node.
func (t *TCP) Several(address string) []string {
	host, port, _ := net.SplitHostPort(address)
	var all []string
	v6 := 0
	for _, ip := range t.lastAnswer(host) {
		one := net.JoinHostPort(ip, port)
		if slices.Contains(all, one) {
			continue
		}
		all = append(all, one)
		if strings.Contains(ip, ":") {
			v6++
		}
	}
	if isLocalhost(host) || max(v6, len(all)-v6) < 2 {
		return nil
	}
	return all
}
