package main

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"kv/cmd/kv/internal/profile"
	"kv/cmd/kv/internal/startadvice"
	"kv/cmd/kv/internal/target"
	"kv/internal/dial"
	"kv/internal/words"
)

// This file advises a person who uses the shell or a single command while no node runs on this machine.

// noNodeAdvice is script.Connection.NoNode for a cluster. useOther says how to use the member at the address %s.
func noNodeAdvice(cluster target.Cluster, useOther string) string {
	if len(cluster.Addresses) != 1 && cluster.Login == "" {
		return ""
	}
	if slices.ContainsFunc(cluster.Addresses, func(a string) bool { return !refusesLocally(a) }) {
		return ""
	}
	other := startadvice.RunningMember()
	otherwise := "To use another member, " + fmt.Sprintf(useOther, words.ShellWord(cmp.Or(other, "HOST:PORT")))
	if other != "" || hasCluster(cluster) { // -bootstrap could create a second cluster
		return "No node runs there. To restart a node, repeat its command in the same folder.\n" + otherwise
	}
	if found := startadvice.OtherKVForClients(nil); found != "" { // it may belong to another cluster
		return "No node runs there. Another kv answers at " + found + ".\nTo use it, " + fmt.Sprintf(useOther, found)
	}
	if !strings.HasSuffix(cluster.Addresses[0], ":8080") {
		otherwise = "Both listen at localhost:8080. " + otherwise
	}
	return "No node runs there. In another terminal, start a node or a playground:\n" +
		"  kv node -bootstrap\n  kv playground\n" + otherwise
}

// refusesLocally reports whether an address is on this machine, and nothing listens there.
func refusesLocally(address string) bool {
	if !target.IsLoopback(address) {
		return false
	}
	conn, err := net.DialTimeout("tcp", address, time.Second)
	if err == nil {
		_ = conn.Close() // nothing was sent
	}
	return dial.IsRefused(err)
}

// hasCluster reports whether a login, a context or credentials show that the person has a cluster already.
func hasCluster(cluster target.Cluster) bool {
	contexts, err := profile.ReadContexts()
	hasContext := err == nil && len(contexts.All) > 0
	return hasContext || len(profile.Logins()) > 0 || os.Getenv("KV_CREDENTIALS") != "" || cluster.IsSecured()
}
