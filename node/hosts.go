package node

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"kv/internal/words"
	"kv/node/storage"
)

// maxHost is the longest host name in bytes (RFC 1035).
const maxHost = 253

// extraHostsFile has Config.ExtraHosts of the last start, one per line.
const extraHostsFile = "extra-hosts"

var hostName = words.Regexp(`^(\*\.)?[a-zA-Z0-9_-]{1,63}(\.[a-zA-Z0-9_-]{1,63})*$`)

func validExtraHost(host string) error {
	if h := certifiedHost(host); net.ParseIP(h) == nil && (len(h) > maxHost || !hostName.MatchString(h)) {
		return fmt.Errorf("-extra-hosts has %q, which is neither a host name nor an IP address: give it without a scheme and a port", host)
	}
	return nil
}

// certifiedHost returns a host as a certificate has it: without brackets, a zone or a final dot.
func certifiedHost(host string) string {
	if ip, err := netip.ParseAddr(strings.Trim(host, "[]")); err == nil {
		return ip.WithZone("").String()
	}
	return strings.TrimSuffix(host, ".")
}

// checkHosts refuses a host that nobody can connect to. c is without defaults. What the identity has already stays
// valid, because a cluster of one member runs with any advertised address.
func (c Config) checkHosts(id storage.Identity) error {
	if c.Host != "" && c.Host != id.Host && !isDialable(c.Host) {
		return fmt.Errorf("-host %q is neither a host name nor an IP address: give one, without a scheme and a port%s", c.Host, zoneAdvice(c.Host))
	}
	for _, a := range []struct{ flag, given, saved string }{
		{"-advertise", c.Advertise, id.Advertise}, {"-advertise-raft", c.AdvertiseRaft, id.AdvertiseRaft},
	} {
		host, port, _ := net.SplitHostPort(completeAddress(a.given, DefaultHost, DefaultKVPort))
		if _, err := strconv.ParseUint(port, 10, 16); a.given != a.saved && (err != nil || !isDialable(host)) {
			return fmt.Errorf("%s %q is not HOST:PORT, HOST or :PORT: give one address, without a scheme%s", a.flag, a.given, zoneAdvice(host))
		}
	}
	return nil
}

// isDialable reports whether a host is an IP address or a name that can be looked up.
func isDialable(host string) bool {
	if ip, err := netip.ParseAddr(host); err == nil {
		return !lacksZone(ip) && (ip.Zone() == "" || hostName.MatchString(ip.Zone()))
	}
	return hostName.MatchString(strings.TrimSuffix(host, ".")) && host[0] != '*' && strings.Trim(host, "0123456789.") != ""
}

func lacksZone(ip netip.Addr) bool {
	return ip.Unmap().Is6() && ip.IsLinkLocalUnicast() && ip.Zone() == ""
}

func zoneAdvice(host string) string {
	if ip, err := netip.ParseAddr(host); err == nil && lacksZone(ip) {
		return "; a link-local address needs its zone, as in " + host + "%eth0"
	}
	return ""
}

// saveExtraHosts saves the given hosts, unless they are nil.
func saveExtraHosts(dir *storage.Dir, given []string) error {
	if given == nil {
		return nil
	}
	return dir.WriteFile(extraHostsFile, []byte(strings.Join(given, "\n")+"\n"))
}

// extraHosts returns the given hosts. If they are nil, it returns those that were saved last.
func extraHosts(dir *storage.Dir, given []string) ([]string, error) {
	if given != nil {
		return given, nil
	}
	saved, err := dir.ReadFile(extraHostsFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return strings.Fields(string(saved)), err
}

// hosts returns the names and IP addresses by which clients may reach the node.
func (c Config) hosts() []string {
	clients, _, _ := net.SplitHostPort(c.Advertise)
	members, _, _ := net.SplitHostPort(c.AdvertiseRaft)
	hosts := append([]string{clients, members, c.Host, "localhost", "127.0.0.1", "::1"}, c.ExtraHosts...)
	for i, host := range hosts {
		hosts[i] = certifiedHost(host)
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// advertisable returns a host that others can dial: for an address that means "all interfaces", the loopback
// address.
func advertisable(host string) string {
	if ip := net.ParseIP(host); ip != nil && ip.IsUnspecified() {
		return DefaultHost
	}
	return host
}

// completeAddress returns HOST:PORT for an address given as HOST:PORT, HOST or :PORT.
func completeAddress(given, host string, port int) string {
	givenHost, givenPort, err := net.SplitHostPort(given)
	if err != nil {
		givenHost, givenPort = strings.Trim(given, "[]"), ""
	}
	return net.JoinHostPort(cmp.Or(givenHost, host), cmp.Or(givenPort, strconv.Itoa(port)))
}
