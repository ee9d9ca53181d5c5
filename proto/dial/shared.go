package dial

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strings"
)

// One name may have the IP addresses of several nodes, as a headless service of Kubernetes has. A node that is frozen
// or has no cluster still accepts connections. So it must be passed over, or each connection could lead to it.
//
// Addresses change places only with others of their IP version. So nothing changes for the name of one machine, which
// has one address of each version.

// sharedPort is what is known about the servers that share a name and a port.
type sharedPort struct {
	last       string   // the IP address of the last connection
	passedOver []string // IP addresses, the one that was passed over last at the end
}

// PassOver notes that the last connection to HOST:PORT has led to a server that is of no use for now. Later connections
// to that port try the other IP addresses of the name first. PassOver reports whether a new connection is worth making
// at once: this server is passed over for the first time, and another one never was.
func (t *TCP) PassOver(address string) (hasOther bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	port := t.shared[address]
	if port == nil {
		return false
	}
	host, _, _ := net.SplitHostPort(address)
	ips := t.known[host]
	isFirstTime := !slices.Contains(port.passedOver, port.last)
	others := slices.DeleteFunc(port.passedOver, func(ip string) bool {
		return ip == port.last || !slices.Contains(ips, ip)
	})
	port.passedOver = append(others, port.last)
	return isFirstTime && slices.ContainsFunc(ips, func(ip string) bool {
		return isIPv6(ip) == isIPv6(port.last) && !slices.Contains(port.passedOver, ip)
	})
}

// dialShared is dialAny for the IP addresses of HOST:PORT. It tries those last that were passed over.
func (t *TCP) dialShared(
	ctx context.Context, address string, ips []string, dial func(context.Context, string) (net.Conn, error),
) (net.Conn, error) {
	t.mu.Lock()
	port := cmp.Or(t.shared[address], new(sharedPort))
	ips = port.order(ips)
	t.mu.Unlock()
	connected := false // guarded by t.mu
	return dialAny(ctx, ips, func(ctx context.Context, ip string) (net.Conn, error) {
		conn, err := dial(ctx, ip)
		t.mu.Lock()
		defer t.mu.Unlock()
		if err == nil && !connected { // dialAny closes all but the first connection
			connected, port.last, t.shared[address] = true, ip, port
		}
		return conn, err
	})
}

// order returns IP addresses in the order in which to try them. Each place keeps its IP version.
func (p *sharedPort) order(ips []string) []string {
	left := slices.SortedStableFunc(slices.Values(ips), func(a, b string) int {
		return cmp.Compare(slices.Index(p.passedOver, a), slices.Index(p.passedOver, b))
	})
	var ordered []string
	for _, place := range ips {
		i := slices.IndexFunc(left, func(ip string) bool { return isIPv6(ip) == isIPv6(place) })
		ordered = append(ordered, left[i])
		left = slices.Delete(left, i, i+1)
	}
	return ordered
}

func isIPv6(ip string) bool { return strings.Contains(ip, ":") }
