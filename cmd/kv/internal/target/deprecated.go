package target

import (
	"flag"
	"time"

	"kv/client"
	"kv/cmd/kv/internal/profile"
	"kv/repl/command"
)

// oldFlags are the flags for a connection that only the release with protocol 1 had in its help.
type oldFlags struct {
	patience time.Duration // how long to look for a member while none can be reached
}

func (o *oldFlags) define(f *flag.FlagSet, files *profile.TLSFiles) {
	command.Value(f, &o.patience, "patience", command.Hidden, command.Duration)
	if f.Lookup("ca") == nil { // whoami has a flag -ca of its own, without a value
		defineText(f, &files.CA, "ca", command.Hidden)
		command.Reword(f, "ca", command.Path)
	}
	defineText(f, &files.ServerName, "server-name", command.Hidden)
}

// options returns the options for -patience. Without -timeout, a command had 10 s in that release.
func (o oldFlags) options() []client.Option {
	if o.patience == 0 {
		return nil
	}
	return []client.Option{client.WithConnectTimeout(o.patience), client.WithTimeout(max(o.patience, 10*time.Second))}
}
