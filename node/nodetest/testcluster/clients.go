package testcluster

import (
	"crypto/tls"
	"slices"
	"testing"

	"kv/client"
	"kv/internal/pki"
	"kv/internal/test/must"
	"kv/node"
	"kv/node/nodetest/testsched"
)

// Dial returns a client of the cluster. It has no credentials unless an option gives it some.
func (c *Cluster) Dial(options ...client.Option) *client.Client {
	c.t.Helper()
	return dial(c.t, c.Addresses, options...)
}

// Admin returns a new client that may do everything. It uses the secret, or without one the credentials of n1.
func (c *Cluster) Admin(options ...client.Option) *client.Client {
	c.t.Helper()
	identity := client.WithCredentials(c.Nodes[0].CredentialsFile())
	if c.secret != "" {
		identity = client.WithTLS(must.Get(node.SecretTLS(c.secret)))
	}
	return c.Dial(append(slices.Clip(options), identity)...)
}

// ClientTLS is for connections without package client. It presents the credentials in a file, and trusts any server.
// It returns nil for the file "", which is the CredentialsFile of an open node.
func ClientTLS(credentialsFile string) (*tls.Config, error) {
	if credentialsFile == "" {
		return nil, nil
	}
	own, err := pki.ReadCredentials(credentialsFile)
	if err != nil {
		return nil, err
	}
	return &tls.Config{Certificates: []tls.Certificate{*own.TLS()}, InsecureSkipVerify: true}, nil
}

func dial(t testing.TB, addresses []string, options ...client.Option) *client.Client {
	t.Helper()
	c, err := client.Dial(addresses, append(slices.Clip(options), onNetwork(t))...)
	must.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}

func onNetwork(t testing.TB) client.Option { return client.WithDialOptions(testsched.DialOption(t)) }
