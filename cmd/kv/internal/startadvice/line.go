package startadvice

import (
	"fmt"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"kv/internal/words"
	"kv/node"
	"kv/node/auth"
)

// Line is a command that starts a node.
type Line struct {
	Place
	Name      string
	Bootstrap bool
	Join      string
	// HasToken says that the command has a token. No advice repeats it, because the advice may end up in a log.
	HasToken bool
	// Flags are all other flags, each as one word, such as -log-level=warn.
	Flags []string
	// AsFlags says that the place was given by flags, and not by variables.
	AsFlags bool
}

// at returns the line for another place. A name belongs to its directory.
func (l Line) at(p Place) Line {
	if !sameDir(l.DataDir, p.DataDir) {
		l.Name = ""
	}
	l.Place = p
	return l
}

// flag returns the value of one of the other flags, such as -host, or "" if the line lacks it.
func (l Line) flag(name string) (value string) {
	for _, flag := range l.Flags {
		if rest, found := strings.CutPrefix(flag, name+"="); found {
			value = rest
		}
	}
	return value
}

// with returns the line with a value for one of the other flags.
func (l Line) with(name, value string) Line {
	isOld := func(flag string) bool { return strings.HasPrefix(flag, name+"=") }
	l.Flags = append(slices.DeleteFunc(slices.Clone(l.Flags), isOld), name+"="+value)
	return l
}

// joining returns the line with -join in place of -bootstrap and its options.
func (l Line) joining(address string) Line {
	l.Bootstrap, l.Join = false, address
	l.Flags = slices.DeleteFunc(slices.Clone(l.Flags), func(flag string) bool {
		return flag == "-secure" || strings.HasPrefix(flag, "-cluster=")
	})
	return l
}

// bootstrapping returns the line with -bootstrap in place of -join.
func (l Line) bootstrapping() Line {
	if l.HasToken {
		l.Flags = append(slices.Clip(l.Flags), "-secure")
	}
	l.Bootstrap, l.Join, l.HasToken = true, "", false
	return l
}

// show returns a line as it is printed: on a line of its own, ready to be pasted.
func (a *Advisor) show(l Line) string { return a.showFor(l, inspect(l.DataDir)) }

// showFor is show for a line that will find its directory in a given state.
func (a *Advisor) showFor(l Line, dir directory) string {
	var variables, flags []string
	set := func(variable, flag, value string) {
		isSecret := flag == "-token" // other users can read the arguments of a process
		if (l.AsFlags && !isSecret) || runtime.GOOS == "windows" {
			flags = append(flags, flag, value)
		} else {
			variables = append(variables, variable+"="+value)
		}
	}
	first := numbered(0, node.DefaultDataDir)
	if a.typed.Place != (Place{}) || l.Place != first || (dir.isMember() && dir.Place != first) {
		set("KV_PORT", "-kv-port", fmt.Sprint(l.KVPort))
		set("RAFT_PORT", "-raft-port", fmt.Sprint(l.RaftPort))
		set("DATA_DIR", "-data-dir", words.ShellWord(l.DataDir))
	}
	if l.Name != "" {
		set("NODE_ID", "-node-id", words.ShellWord(l.Name))
	}
	if l.Bootstrap {
		flags = append(flags, "-bootstrap")
	}
	if l.Join != "" {
		flags = append(flags, "-join", words.ShellWord(l.Join))
	}
	note := ""
	access, secured := a.access(l.Join)
	if l.Join != "" && (l.HasToken || secured) && !dir.isMember() {
		if !secured && a.joinsOtherMachine() { // nobody is logged in on a new machine, so `kv token` would fail
			set("KV_TOKEN", "-token", "TOKEN")
			note = "\nTOKEN is the same token as before."
		} else {
			set("KV_TOKEN", "-token", `"$(`+a.Program+" token "+access+`)"`)
		}
	}
	for _, flag := range l.Flags {
		flags = append(flags, words.ShellWord(flag))
	}
	return command(slices.Concat(variables, []string{a.Program, "node"}, flags)...) + note
}

// access returns the flags by which a command reaches the cluster at an address, and whether the cluster is known to
// be secured. It names the credentials of a member if it can, because a mistaken -bootstrap has replaced the user's
// login.
func (a *Advisor) access(address string) (flags string, secured bool) {
	isThere := func(d directory) bool {
		return d.isMember() && d.address() == strings.Replace(address, node.DefaultHost, "localhost", 1)
	}
	d, _ := a.neighbor(isThere)
	if a.before.runs && isThere(a.before) {
		d = a.before
	}
	return accessTo(address, d), d.id.Secured
}

// accessTo returns the flags by which a command reaches the member at an address, which has a directory.
func accessTo(address string, d directory) string {
	if !d.id.Secured {
		return "-addr " + words.ShellWord(address)
	}
	credentials := filepath.Join(d.DataDir, auth.CredentialsFile)
	return "-addr " + words.ShellWord(address) + " -credentials " + words.ShellWord(credentials)
}

// command returns words as a line of advice.
func command(all ...string) string { return "\n  " + strings.Join(all, " ") }
