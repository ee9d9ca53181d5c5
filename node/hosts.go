package node

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"regexp"
	"slices"
	"strings"

	"kv/node/storage"
)

// extraHostsFile has Config.ExtraHosts of the last start, one per line.
const extraHostsFile = "extra-hosts"

var hostName = regexp.MustCompile(`^(\*\.)?[a-zA-Z0-9_-]{1,63}(\.[a-zA-Z0-9_-]{1,63})*$`)

func validExtraHost(host string) error {
	if net.ParseIP(host) == nil && (len(host) > maxHost || !hostName.MatchString(host)) {
		return fmt.Errorf("-extra-hosts has %q, which is neither a host name nor an IP address: give it without a scheme and a port", host)
	}
	return nil
}

// rememberExtraHosts saves and returns the given hosts. If they are nil, it returns those that were saved last.
func rememberExtraHosts(dir *storage.Dir, given []string) ([]string, error) {
	if given != nil {
		return given, dir.WriteFile(extraHostsFile, []byte(strings.Join(given, "\n")+"\n"))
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
	slices.Sort(hosts)
	return slices.Compact(hosts)
}
