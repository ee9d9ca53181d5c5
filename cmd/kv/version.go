package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"runtime"
	"runtime/debug"

	"kv/client/backup"
	"kv/node"
	"kv/repl/command"
)

var version = &command.Command{
	Name: "version", Help: "Print the version.",
	Example: "kv version -v",
	New: func(f *flag.FlagSet) command.Run {
		verbose := f.Bool("v", false, "add the commit, the version of Go, and the newest protocol and formats")
		return func(context.Context, *command.Env, []string) (any, error) {
			if !*verbose {
				return release{node.Version}, nil
			}
			return build{node.Version, commit(), runtime.Version(), node.ProtocolVersion, node.DataFormat, node.SnapshotFormat, backup.Format}, nil
		}
	},
	Offline: func(*flag.FlagSet) bool { return true },
}

// release is the answer of `kv version`.
type release struct {
	Version string `json:"version"`
}

// Text implements print.Texter.
func (r release) Text() string { return "kv " + r.Version }

// Plain implements print.Plainer.
func (r release) Plain() string { return r.Text() }

// build describes this binary.
type build struct {
	Version  string `json:"version"`
	Commit   string `json:"commit"`
	Go       string `json:"go"`
	Protocol int    `json:"protocol_version"`
	Data     int    `json:"data_format"`
	Snapshot int    `json:"snapshot_format"`
	Backup   int    `json:"backup_format"`
}

// Text implements print.Texter.
func (b build) Text() string {
	return fmt.Sprintf("kv %s\ncommit %s\n%s\nprotocol version %d\ndata format %d\nsnapshot format %d\nbackup format %d",
		b.Version, b.Commit, b.Go, b.Protocol, b.Data, b.Snapshot, b.Backup)
}

// Plain has the labels, too, since it is pasted into bug reports.
func (b build) Plain() string { return b.Text() }

// commit returns the commit that the go command has recorded. It records none for `go run`, or outside a repository.
func commit() string {
	var revision, modified string
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			switch {
			case s.Key == "vcs.revision":
				revision = s.Value
			case s.Key == "vcs.modified" && s.Value == "true":
				modified = "+modified"
			}
		}
	}
	return cmp.Or(revision, "unknown") + modified
}
