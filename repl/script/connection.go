package script

import (
	"strings"

	"kv/client"
)

// Connection is the cluster of a session, and how its user has named it.
type Connection struct {
	Client *client.Client
	// Name tells the cluster from others in the prompt, such as a context or an address; may be empty.
	Name string
	// Variables returns what a program gets in its environment, as command.Program.Variables. With inherit set, they
	// lead it to this cluster. Otherwise it stands behind | in a script, and chooses its own. If Variables is nil, a
	// program inherits the addresses alone.
	Variables func(inherit bool) []string
	// NoNode returns how to start a node if none runs at the cluster's address on this machine, and otherwise "". It is
	// the advice for a typed command that reaches no member. It may be nil.
	NoNode func() string
}

func (c Connection) variables(inherit bool) []string {
	switch {
	case c.Variables != nil:
		return c.Variables(inherit)
	case inherit && c.Client != nil:
		return []string{"KV_ADDR=" + strings.Join(c.Client.Addresses(), ","), "KV_CONTEXT"}
	}
	return nil
}

// Connect sends all later commands to a cluster, in place of Env.Client: also those of scripts that are running. A command
// may call it. The caller closes the clients.
func (s *Session) Connect(c Connection) { s.connection.Store(&c) }

// Connection returns the argument of the last Connect, or else Env.Client.
func (s *Session) Connection() Connection {
	if c := s.connection.Load(); c != nil {
		return *c
	}
	return Connection{Client: s.Env.Client}
}
