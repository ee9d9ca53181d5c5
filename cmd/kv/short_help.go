package main

import (
	"errors"
	"flag"
	"strings"

	"kv/repl/command"
	"kv/repl/print"
)

// This file has what a person gets for `kv` alone, and for -h after the three programs that a newcomer needs. Each text
// fits one screen, and names the `kv help` that has the rest. $kv stands for what the person has typed to start kv.

const introduction = `kv is a replicated key-value store that shows Raft at work.

  $kv playground            run three nodes to watch and break
  $kv node -bootstrap       start the first node of a cluster
  $kv node -join HOST:PORT  start another node
  $kv repl localhost:8080   open a shell: put, get, leader, join

All commands: $kv help`

// shortHelps follow the first line of a program's help.
var shortHelps = map[string]string{
	"node": `  -bootstrap       create a new cluster
  -join HOST:PORT  join the cluster of that member

  Variable   Flag        Meaning               Default
  KV_PORT    -kv-port    port for clients      8080
  RAFT_PORT  -raft-port  port for other nodes  9090
  DATA_DIR   -data-dir   where the data is     ./data/node1
  NODE_ID    -node-id    name of the node      node-RAFT_PORT

Each node on a machine needs its own ports and its own DATA_DIR.
To restart a node, repeat its command in the same folder.
All flags, also for several machines and TLS: $kv help node`,

	"repl": `  $kv repl localhost:8080

  -c LINE  run these commands instead of opening a prompt
  -f FILE  run this script

The address of one member is enough.
In the shell, try put, get, leader and help.
All flags, also for logins and etcd: $kv help repl`,

	"playground": `  -nodes N         start N nodes instead of three
  -data DIRECTORY  keep the data; otherwise it is deleted at the end
  -c LINE          run these commands instead of opening a prompt
  -f FILE          run this script

In the shell, try put, get, kill, why and learn.
All flags, also for testing your own program: $kv help playground`,
}

// shortHelp returns the text that a person has asked for with the arguments of kv, or "" if they want something else.
// ordered are the same arguments, with the name of the command c first.
func shortHelp(args, ordered []string, c *command.Command) string {
	if len(args) == 0 || (len(args) == 1 && strings.HasPrefix(args[0], "-") && c.Name == "help") {
		return introduction
	}
	text := shortHelps[c.Name]
	if text == "" {
		return ""
	}
	_, _, err := c.Parse(ordered[1:], nil)
	if !errors.Is(err, flag.ErrHelp) {
		return ""
	}
	return c.Help + "\n\n" + text
}

// showShortHelp prints the result of shortHelp, and returns the exit code.
func showShortHelp(out *print.Printer, text, program string) int {
	err := out.Value(print.Prose(strings.ReplaceAll(text, "$kv", program)), 0)
	if err != nil {
		return print.ExitFailed
	}
	return print.ExitOK
}
