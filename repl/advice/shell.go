package advice

import (
	"errors"
	"strings"

	"kv/client"
	"kv/internal/words"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/print"
)

// This file is about what is chosen when a shell is started: its cluster, and the flags for all of its commands.

// shellFlags are flags that a single command takes, but a command in a shell does not, with examples of their values.
var shellFlags = map[string]string{
	"timeout": "30s", "color": "never", "addr": "HOST:PORT", "context": "NAME",
	"credentials": "FILE", "secret": "FILE", "cacert": "FILE", "cert": "FILE",
}

// explainShellFlag replaces the text of a usage error if the line has a flag that belongs to the whole shell.
func (l *Line) explainShellFlag(err error) {
	if l.Single || l.Env.Host == nil { // the visitor of a page cannot start a shell
		return
	}
	usage, isUsage := errors.AsType[*print.UsageError](err)
	if !isUsage || l.Flags == nil || l.Args != nil || l.Command.Wraps() {
		return
	}
	for _, word := range commandWords(l.Statement) {
		if word == "--" {
			return
		}
		name, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
		if flagWord.MatchString(word) && command.LookupFlag(l.Flags, name) == nil {
			if shellFlags[name] != "" {
				usage.Text = "-" + name + " applies to the whole shell; " + l.insteadOfShellFlag(name)
			}
			return
		}
	}
}

// insteadOfShellFlag says how to get the effect of one of the shellFlags.
func (l *Line) insteadOfShellFlag(name string) string {
	inPlayground, example := l.Env.Playground != nil, "-"+name+" "+shellFlags[name]
	switch {
	case name == "addr" && l.Flags.Lookup("at") != nil:
		return "to ask one member, use -at MEMBER"
	case name == "addr" && l.Command.On("") != nil:
		return "to ask one member, write MEMBER as an argument"
	case name == "timeout" && l.Flags.Lookup("wait") != nil:
		return "here, use -wait TIME"
	case inPlayground && (name == "timeout" || name == "color"):
		return "start it with `kv playground " + example + "`"
	case name == "addr" && inPlayground:
		return "for another cluster, run `kv repl HOST:PORT`"
	case name == "addr":
		return "to switch it, write `context use HOST:PORT`"
	case name == "context" && !inPlayground:
		return "to switch it, write `context use NAME`"
	}
	return "start it with `kv repl " + example + "`"
}

// adviseOtherMember tells a person whose shell knows only one address that other members may still serve.
func (l *Line) adviseOtherMember(err error) error {
	if !l.Interactive || l.Env.Playground != nil || l.Env.Client == nil || !errors.Is(err, client.ErrUnreachable) {
		return err
	}
	addresses := l.Env.Client.Addresses()
	if len(addresses) != 1 || kverr.AdviceOf(err) != "" {
		return err
	}
	return kverr.Advise(err, "Check the address, and whether the node runs. "+tryAnother(addresses[0]))
}

// NoAnswer tells a person that no member answers at the addresses that their shell knows. If that is one address, it
// says nothing about the cluster: the other members may be serving.
func NoAnswer(addresses []string) string {
	if len(addresses) != 1 {
		return "No member answers at " + words.List(addresses) + ". The prompt changes when one does."
	}
	return addresses[0] + " does not answer, and this shell knows no other address. " + tryAnother(addresses[0])
}

// tryAnother advises a person whose shell cannot reach the one address that it knows.
func tryAnother(address string) string {
	other := "HOST:PORT"
	if address == "localhost:8080" || address == "127.0.0.1:8080" {
		other = "localhost:8081" // the next member in the README and in a playground
	}
	return "If only this member is down, open the shell on another one:\n  kv repl " + other
}
