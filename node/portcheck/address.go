package portcheck

import (
	"context"
	"net"
	"strings"
	"time"

	"kv/internal/dial"
)

// lookupWait bounds the lookup of a name that only explains a failure.
const lookupWait = 250 * time.Millisecond

// OnLoopback reports whether HOST:PORT leads each machine that dials it to that machine itself. It looks up no name.
func OnLoopback(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	ip := net.ParseIP(host)
	return host == "localhost" || ip.IsLoopback() || ip.IsUnspecified()
}

// Meaning returns a clause such as "db1 stands for 10.0.0.1" for HOST:PORT, because a name may mean something else on
// each machine. It returns "" for an IP address, for localhost, and for an unknown name.
func Meaning(tcp *dial.TCP, address string) string {
	host, _, _ := net.SplitHostPort(address)
	if net.ParseIP(host) != nil || OnLoopback(address) {
		return ""
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupWait)
	defer cancel()
	ips, err := tcp.LookupHost(ctx, host)
	if err != nil {
		return ""
	}
	return host + " stands for " + strings.Join(ips, " and ")
}
