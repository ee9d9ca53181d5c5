package repl

import (
	"context"

	"kv/client"
	"kv/repl/command"
)

// checkOnEtcd refuses a command that has no counterpart, before it has done a part of its work.
func checkOnEtcd(ctx context.Context, env *command.Env, c *command.Command) error {
	if c.NotOnEtcd != "" && env.Client != nil && env.Client.IsEtcd(ctx) {
		return client.ErrUnsupported.Withf("`%s` has no counterpart on etcd: %s", c.Name, c.NotOnEtcd)
	}
	return nil
}
