package main

import (
	"cmp"
	"slices"
	"strings"

	"kv/cmd/kv/internal/console"
	"kv/cmd/kv/internal/startadvice"
	"kv/cmd/kv/internal/target"
	"kv/internal/words"
	"kv/node"
)

// This file has the greetings of `kv node` for a person: what the node is, where its data is, and what to type next.

// enoughVoters is the size of the smallest cluster that survives a failure. Its members suggest no further node.
const enoughVoters = 3

// greet is announce for a person.
func (n *nodeFlags) greet(member *node.Node) {
	cluster, _ := member.Cluster()
	if cluster != "" {
		n.greetMember(member)
		return
	}
	n.waitsForJoin = true
	n.console.Greet(
		n.introduce(member, "is waiting to be added to a cluster"),
		step("In the shell of a member, type:", "join "+member.KVAddress()))
}

// greetPeer greets for a node with -peers that has no cluster yet.
func (n *nodeFlags) greetPeer(member *node.Node) {
	create := []string{n.advisor.Program + " init " + words.ShellWord(member.KVAddress())}
	if n.cfg.SecretFile != "" {
		create = append(create, n.secretFlag(startadvice.WholePath))
	}
	n.console.Greet(
		n.introduce(member, "is waiting for the cluster of "+words.List(n.cfg.Peers)),
		step("If there is no cluster yet, start all these nodes, and run once:", create...))
}

// secretFlag returns -secret for another command, with the path as spell writes it. A path such as /dev/fd/63 has a
// meaning only in this process, so FILE takes its place.
func (n *nodeFlags) secretFlag(spell func(path string) string) string {
	file := n.cfg.SecretFile
	if file == "/dev/stdin" || strings.HasPrefix(file, "/dev/fd/") || strings.HasPrefix(file, "/proc/self/fd/") {
		return "-secret FILE"
	}
	return "-secret " + spell(file)
}

// greetMember greets for a node that has a cluster.
func (n *nodeFlags) greetMember(member *node.Node) {
	_, name := member.Cluster()
	cluster := "cluster " + name
	if member.CredentialsFile() != "" {
		cluster = "the secured " + cluster
	}
	state := "has joined " + cluster
	switch {
	case member.Created():
		state = "has created " + cluster + ", new and empty"
	case refusalOf(member) != nil: // the node logs the reason and the advice as an error
		n.console.Greet(n.introduce(member, "has restarted without serving clients"))
		return
	case n.advisor.WasMember():
		state = "has restarted in " + cluster
	}
	if member.StaysLearner() {
		state += " as a learner"
	}
	greeting := []console.Paragraph{n.introduce(member, state)}
	if n.login != nil {
		greeting = append(greeting, console.Paragraph{Text: n.login.short()})
	}
	greeting = append(greeting, step("Open a shell:", n.asAdmin(member, "repl")...))
	n.console.Greet(append(greeting, n.waysToGrow(member)...)...)
}

func (n *nodeFlags) introduce(member *node.Node, state string) console.Paragraph {
	return console.Paragraph{
		Text: member.Name() + " " + state + ",",
		End:  "with its data in " + startadvice.WholePath(n.dataDir()) + ".",
	}
}

// waysToGrow returns the commands that add a node, if the cluster needs another one.
func (n *nodeFlags) waysToGrow(member *node.Node) (ways []console.Paragraph) {
	voters := len(member.Voters())
	mayLackMajority := n.advisor.WasMember() && voters != 1
	if len(n.cfg.Peers) > 0 || voters >= enoughVoters || mayLackMajority || member.StaysLearner() {
		return nil
	}
	if n.lacksAdvertise(member) { // a warning has named the next step
		return nil
	}
	var token []string
	if member.CredentialsFile() != "" {
		token = n.asAdmin(member, "token -addr")
	}
	exposed := !target.IsLoopback(member.RaftAddress())
	here := n.advisor.NextNode(exposed, token)
	if here != nil {
		ways = append(ways, step("Add a node:", here...))
	}
	switch {
	case token != nil && voters > 1: // the founder has explained the tokens
		return ways
	case !exposed && !n.advisor.HasExternalCA():
		return ways
	case token == nil: // the warning about an open cluster leaves room for one command
		return n.addElsewhere(member, nil)
	default:
		return append(ways, n.addElsewhere(member, token)...)
	}
}

// addElsewhere returns the steps that add a node on another host. token is the command that prints a token, and is nil
// for an open cluster.
func (n *nodeFlags) addElsewhere(member *node.Node, token []string) []console.Paragraph {
	text := "To add another machine, run this there, with its address as HOST:"
	join := []string{n.advisor.Program + " node -host HOST", "-join " + words.ShellWord(member.KVAddress())}
	join = slices.Concat(join, n.advisor.SharedFlags())
	if token == nil {
		return []console.Paragraph{step(text, join...)}
	}
	if n.advisor.HasExternalCA() {
		text = "To add another machine, run this there, with its address, name and files:"
		join = append(join, "-node-id NAME", "-tls-ca FILE", "-tls-cert FILE", "-tls-key FILE")
	}
	return []console.Paragraph{
		step(text, slices.Insert(join, 0, "KV_TOKEN="+cmp.Or(n.firstToken, "TOKEN"))...),
		step("A token admits one node within an hour. To get a new one, run here:", token...),
	}
}

// asAdmin returns the parts of a command that acts as an admin at this node. The node's address follows subcommand.
func (n *nodeFlags) asAdmin(member *node.Node, subcommand string) []string {
	parts := []string{n.advisor.Program + " " + subcommand + " " + words.ShellWord(n.advisor.Address())}
	if member.CredentialsFile() != "" && (n.login == nil || !n.login.InUse) {
		parts = append(parts, fileFlag("-credentials", member.CredentialsFile()))
	}
	return parts
}

// fileFlag returns a flag with the absolute path of a file, because the next terminal may be in another directory.
func fileFlag(name, file string) string { return name + " " + startadvice.WholePath(file) }

func step(text string, command ...string) console.Paragraph {
	return console.Paragraph{Text: text, Command: command}
}
