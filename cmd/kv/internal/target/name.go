package target

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"kv/cmd/kv/internal/profile"
	"kv/repl/command"
)

// Name returns what tells the cluster from others: the name of its context or its login, or else an address.
func (c Cluster) Name() string { return cmp.Or(c.Context, c.Login, command.First(c.Addresses)) }

// IsSecured reports whether commands use credentials, a secret or TLS for the cluster.
func (c Cluster) IsSecured() bool { return c.Credentials != "" || c.secret != "" || c.secure }

// Overriding returns a variable that is set and comes before the current context and the latest login, "" if none is.
func Overriding() string {
	for _, name := range []string{"KV_ADDR", "KV_CONTEXT", "KV_CREDENTIALS"} {
		if os.Getenv(name) != "" {
			return name
		}
	}
	return ""
}

// noticeOf returns the Notice of the cluster that was chosen for a target.
func (t Target) noticeOf(c Cluster) string {
	if t.named() || Overriding() != "" {
		return ""
	}
	var doubt string
	if port := os.Getenv("KV_PORT"); port != "" && port != portOf(c.Addresses[0]) {
		doubt = " KV_PORT is for nodes only; commands take KV_ADDR."
	} else if other := os.Getenv("ETCDCTL_ENDPOINTS"); other != "" && !overlap(Addresses(other), c.Addresses) {
		doubt = " ETCDCTL_ENDPOINTS is for etcdctl only; kv takes KV_ADDR."
	}
	switch {
	case c.Context != "":
		return fmt.Sprintf("Using the context %s at %s.%s", c.Context, c.Addresses[0], doubt)
	case c.Login != "":
		return fmt.Sprintf("Using the login %s.%s", c.Login, doubt)
	case doubt != "":
		return fmt.Sprintf("Using the cluster at %s.%s", c.Addresses[0], doubt)
	}
	return ""
}

// AsContext returns the cluster as a context. That has no password, and always verifies the server.
func (c Cluster) AsContext() profile.Context {
	saved := profile.Context{Addresses: c.Addresses, Credentials: absolute(c.Credentials), User: c.access["ETCDCTL_USER"]}
	saved.Secret = absolute(c.secret)
	if !c.IsSecured() && strings.Contains(c.Target.Addr, "http://") { // see atAddresses
		saved.Addresses = Split(c.Target.Addr)
	}
	if c.secure {
		saved.TLSFiles = profile.TLSFiles{
			CA: c.access["ETCDCTL_CACERT"], Cert: c.access["ETCDCTL_CERT"], Key: c.access["ETCDCTL_KEY"], ServerName: c.Target.tls.ServerName,
		}
		saved.Addresses = Split("https://" + strings.Join(c.Addresses, ",https://"))
	}
	return saved
}
