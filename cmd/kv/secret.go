package main

import (
	"context"
	"flag"
	"strings"

	"kv/internal/textfile"
	"kv/node"
	"kv/repl/command"
)

func (s streams) secret() *command.Command {
	return &command.Command{
		Name: "secret", Help: "Print a secret for nodes that run with -peers.",
		More: "It has a CA for the cluster and a join secret, and needs no cluster. Give the same file to each `kv node`\n" +
			"and to `kv init`. Whoever has it is an admin. To replace it, make another file with -from, and restart the\n" +
			"members with that one, one at a time. If the output is a file, only its owner keeps the right to read it.",
		Example:      "kv secret > kv.secret",
		MoreExamples: []string{"kv secret -from kv.secret > new.secret", "kv secret -from /var/lib/kv > kv.secret", "kv secret -external-ca > kv.secret"},
		Secret:       func(*command.Parsed) bool { return true },
		New: func(f *flag.FlagSet) command.Run {
			from := f.String("from", "", "keep the CA of `FILE`, which is a secret or the data directory of a member")
			external := f.Bool("external-ca", false, "leave out the CA, for nodes that run with -tls-ca")
			return func(ctx context.Context, _ *command.Env, _ []string) (any, error) {
				if err := textfile.HoldPipes(ctx, *from); err != nil {
					return nil, err
				}
				file, err := node.NewSecret(*from, *external)
				if err != nil {
					return nil, err
				}
				return newSecret{string(file)}, nil
			}
		},
	}
}

// newSecret is the answer of `kv secret`.
type newSecret struct {
	File string `json:"secret"`
}

// Draw implements print.Drawer. It breaks no line.
func (s newSecret) Draw(int) string { return strings.TrimSuffix(s.File, "\n") }
