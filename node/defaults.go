package node

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"time"

	"kv/internal/safefile"
	"kv/node/diag"
	"kv/node/fsm"
	"kv/node/members"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
)

// withDefaults returns the configuration with its zero fields filled in, from the identity if that has them.
func (c Config) withDefaults(id storage.Identity) Config {
	c.Host = cmp.Or(c.Host, id.Host, DefaultHost)
	c.KVPort = cmp.Or(c.KVPort, id.KVPort, DefaultKVPort)
	c.RaftPort = cmp.Or(c.RaftPort, id.RaftPort, DefaultRaftPort)
	c.Advertise = completeAddress(cmp.Or(c.Advertise, id.Advertise), advertisable(c.Host), c.KVPort)
	host, _, _ := net.SplitHostPort(c.Advertise)
	c.AdvertiseRaft = completeAddress(cmp.Or(c.AdvertiseRaft, id.AdvertiseRaft), host, c.RaftPort)
	c.Name = cmp.Or(c.Name, id.Name, c.defaultName(host))
	c.ClusterName = cmp.Or(c.ClusterName, DefaultCluster)
	if id.ClusterID != "" {
		c.TLS = TLSFiles{CA: cmp.Or(c.TLS.CA, id.TLS.CA), Cert: cmp.Or(c.TLS.Cert, id.TLS.Cert), Key: cmp.Or(c.TLS.Key, id.TLS.Key)}
	}
	c.CertificateLifetime = cmp.Or(c.CertificateLifetime, 90*24*time.Hour)
	c.Limits, c.Bounds = c.Limits.WithDefaults(), c.Bounds.WithDefaults()
	c.HistoryRevisions = cmp.Or(c.HistoryRevisions, 100_000)
	c.HistoryAge = cmp.Or(c.HistoryAge, 7*24*time.Hour)
	c.QuotaBytes = cmp.Or(c.QuotaBytes, 2<<30)
	c.HistoryBytes = cmp.Or(c.HistoryBytes, defaultHistoryBytes(c.MemoryBytes))
	c.MaxClusterVersion = min(cmp.Or(c.MaxClusterVersion, ProtocolVersion), ProtocolVersion)
	c.HeartbeatTimeout = cmp.Or(c.HeartbeatTimeout, time.Second)
	c.ElectionTimeout = cmp.Or(c.ElectionTimeout, c.HeartbeatTimeout)
	c.StallTimeout = cmp.Or(c.StallTimeout, 5*c.HeartbeatTimeout)
	c.SnapshotBytes = cmp.Or(c.SnapshotBytes, 128<<20)
	c.TrailingEntries = cmp.Or(c.TrailingEntries, 131_072)
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Events == nil {
		c.Events = diag.NewEvents(c.Name)
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	return c
}

// defaultName returns the name of a node that advertises a host. A node that joins from another machine has the
// same ports as the first member, so its name has the host, too.
func (c Config) defaultName(host string) string {
	if c.Token == "" && len(c.Peers) == 0 || host == DefaultHost {
		return fmt.Sprintf("node-%d", c.RaftPort)
	}
	return c.nameWithHost(host)
}

func (c Config) nameWithHost(host string) string {
	return fmt.Sprintf("node-%d-%.50s", c.RaftPort, strings.NewReplacer(":", "_", "%", "_").Replace(host))
}

// otherName returns the name for a node of an open cluster whose default name is taken, or "" if the node's host does
// not tell it apart. c has its defaults.
func (c Config) otherName() string {
	host, _, _ := net.SplitHostPort(c.Advertise)
	if host == DefaultHost || host == "localhost" {
		return ""
	}
	return c.nameWithHost(host)
}

// portsOf returns cfg with the ports of listeners that are bound already.
func portsOf(cfg Config) Config {
	for l, port := range map[net.Listener]*int{cfg.KVListener: &cfg.KVPort, cfg.RaftListener: &cfg.RaftPort} {
		if l == nil {
			continue
		}
		if addr, ok := l.Addr().(*net.TCPAddr); ok {
			*port = addr.Port
		}
	}
	return cfg
}

// validate checks what a user can set.
func (c Config) validate() error {
	if err := members.CheckName(c.Name); err != nil {
		return err
	}
	for flag, address := range map[string]string{"-advertise": c.Advertise, "-advertise-raft": c.AdvertiseRaft} {
		host, port, err := net.SplitHostPort(address)
		if n, numErr := strconv.Atoi(port); err != nil || numErr != nil || n < 1 || n > 65535 {
			return fmt.Errorf("%s %q is not HOST:PORT", flag, address)
		}
		if len(host) > maxHost {
			return fmt.Errorf("the host of %s has %d bytes, but a host name has at most %d", flag, len(host), maxHost)
		}
	}
	for _, host := range c.ExtraHosts {
		if err := validExtraHost(host); err != nil {
			return err
		}
	}
	for what, port := range map[string]int{"KV_PORT": c.KVPort, "RAFT_PORT": c.RaftPort} {
		if port < 1 || port > 65535 {
			return fmt.Errorf("%s is %d, but must be between 1 and 65535", what, port)
		}
	}
	if c.Learner && c.Bootstrap {
		return errors.New("a learner cannot create a cluster")
	}
	if c.MaxClusterVersion < kvv1.Version2 {
		return fmt.Errorf("-max-cluster-version is %d, but this version of kv needs at least %d", c.MaxClusterVersion, kvv1.Version2)
	}
	if c.HistoryRevisions < 0 || c.HistoryAge < 0 {
		return fmt.Errorf("the history limits must not be negative: %d changes, %s", c.HistoryRevisions, c.HistoryAge)
	}
	if l := c.Limits; int64(l.MaxKeyBytes)+int64(l.MaxValueBytes) > fsm.MaxItemBytes {
		return safefile.OverLimit("-max-key-bytes (%d) and -max-value-bytes (%d) must not exceed %d together",
			l.MaxKeyBytes, l.MaxValueBytes, fsm.MaxItemBytes)
	}
	if n := c.Limits.MaxTxnBytes; n > maxLimits.MaxTxnBytes {
		return fmt.Errorf("the limit for transactions is %d bytes, but must not exceed %d", n, maxLimits.MaxTxnBytes)
	}
	if f := c.TLS; f != (TLSFiles{}) && (f.CA == "" || f.Cert == "" || f.Key == "") {
		return errors.New("an external CA needs all of -tls-ca, -tls-cert and -tls-key")
	}
	if c.CommonNameUsers && c.TLS == (TLSFiles{}) {
		return errors.New("-tls-cn-users is for an external CA, and needs -tls-ca, -tls-cert and -tls-key")
	}
	if c.KVPort == c.RaftPort && c.KVListener == nil {
		return fmt.Errorf("KV_PORT and RAFT_PORT must differ, but both are %d", c.KVPort)
	}
	return nil
}
