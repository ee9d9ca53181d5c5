package dial

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strings"
)

// sharedPort is what is known about the servers that share a name and a port, as those of a headless service do.
type sharedPort struct {
	last       string   // the IP address of the last connection
	passedOver []string // IP addresses, the one that was passed over last at the end
}

// PassOver notes that the last connection to HOST:PORT has led to a server that is of no use for now, such as a frozen
// node. Later connections to that port try the other IP addresses of the name first. PassOver reports whether a new
// connection is worth making at once: this server is passed over for the first time, and another one never was.
//
// It ignores the name's only address of an IP version, because the other version probably leads to the same machine.
func (t *TCP) PassOver(address string) (hasOther bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	host, _, _ := net.SplitHostPort(address)
	port, ips := t.shared[address], t.known[host]
	isOtherServer := func(ip string) bool { return ip != port.last && isIPv6(ip) == isIPv6(port.last) }
	if port == nil || !slices.ContainsFunc(ips, isOtherServer) {
		return false
	}
	isFirstTime := !slices.Contains(port.passedOver, port.last)
	isOutdated := func(ip string) bool { return ip == port.last || !slices.Contains(ips, ip) }
	port.passedOver = append(slices.DeleteFunc(port.passedOver, isOutdated), port.last)
	return isFirstTime && len(port.passedOver) < len(ips)
}

// dialShared is dialAny for the IP addresses of HOST:PORT. It tries those last that were passed over.
func (t *TCP) dialShared(
	ctx context.Context, address string, ips []string, dial func(context.Context, string) (net.Conn, error),
) (net.Conn, error) {
	t.mu.Lock()
	port := cmp.Or(t.shared[address], new(sharedPort))
	ips = slices.SortedStableFunc(slices.Values(ips), func(a, b string) int {
		return cmp.Compare(slices.Index(port.passedOver, a), slices.Index(port.passedOver, b))
	})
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

func isIPv6(ip string) bool { return strings.Contains(ip, ":") }
