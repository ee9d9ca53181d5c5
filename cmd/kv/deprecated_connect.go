package main

import (
	"context"
	"errors"
	"strings"

	"kv/cmd/kv/internal/target"
	"kv/repl/command"
)

// This file has the command `connect` of the release with protocol 1.

// addConnect adds the command to those of a shell on a cluster.
func addConnect(group *command.Group, shell *switcher) {
	group.Commands = append(group.Commands, &command.Command{
		Name: "connect", Args: "CLUSTER", Hidden: true, Help: "Continue a script at HOST:PORT, or with a context.",
		Run: func(ctx context.Context, env *command.Env, args []string) (any, error) {
			if env.Person() || env.IsGuest() {
				return nil, errors.New("connect works in scripts only; write `context use NAME` or `context use HOST:PORT`")
			}
			if args[0] == "" {
				return nil, command.Misuse("CLUSTER is empty")
			}
			next := target.Target{Context: args[0]}
			if strings.Contains(args[0], ":") {
				next = shell.cluster.Target
				next.Addr, next.Context = args[0], ""
			}
			return shell.switchTo(ctx, env, next)
		},
	})
}
