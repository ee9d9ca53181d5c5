package node

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"strconv"

	"kv/internal/words"
	"kv/node/auth"
	"kv/node/members/peers"
)

// peerList returns Peers as all nodes with the same ones have them. c has its defaults.
func (c Config) peerList() []string {
	var list []string
	for _, peer := range c.Peers {
		list = append(list, completeAddress(peer, DefaultHost, c.KVPort))
	}
	return peers.Sorted(list)
}

// checkPeers checks Peers and SecretFile. c has its defaults.
func (c Config) checkPeers() error {
	switch {
	case len(c.Peers) == 0 && c.SecretFile != "":
		return errors.New("-secret needs -peers")
	case len(c.Peers) > 0 && (c.Bootstrap || c.Token != ""):
		return errors.New("-peers excludes -bootstrap and -token: `kv init` creates the cluster, and nodes join it by themselves")
	}
	for _, peer := range c.Peers {
		host, port, _ := net.SplitHostPort(completeAddress(peer, DefaultHost, c.KVPort))
		if number, err := strconv.ParseUint(port, 10, 16); err != nil || number == 0 || !isDialable(host) {
			return fmt.Errorf("-peers has %q, which is not HOST:PORT or HOST: give client addresses, without a scheme%s", peer, zoneAdvice(host))
		}
	}
	return nil
}

// readSecret reads SecretFile. It returns nil if there is none. c has its defaults.
func (c Config) readSecret() (*auth.Secret, error) {
	if c.SecretFile == "" {
		return nil, nil
	}
	s, err := auth.ReadSecret(c.SecretFile)
	switch external := c.TLS != (TLSFiles{}); {
	case err != nil:
		return nil, err
	case external && s.CA != nil:
		return nil, fmt.Errorf("%s has a CA, but the node uses an external one: make the file with `kv secret -external-ca`", c.SecretFile)
	case !external && s.CA == nil:
		return nil, fmt.Errorf("%s is for an external CA, so the node needs -tls-ca, -tls-cert and -tls-key", c.SecretFile)
	default:
		return s, nil
	}
}

// adoptCA gives a node without a cluster the CA of its secret, and checks that a member has that CA.
func (c Config) adoptCA(s *auth.Secret, keyring *auth.Keyring, isMember bool) error {
	if s == nil || s.CA == nil {
		return nil
	}
	ca, err := auth.ParseCA(s.CA)
	switch {
	case err != nil:
		return err
	case !isMember:
		return keyring.SetCA(ca)
	case !bytes.Equal(ca.Certificate.Raw, keyring.Credentials().CAs[0].Raw):
		return fmt.Errorf("%s has another CA than the cluster in %s: use that cluster's secret, "+
			"or make one with `kv secret -from %s`", c.SecretFile, c.DataDir, words.ShellWord(c.DataDir))
	default:
		return nil
	}
}
