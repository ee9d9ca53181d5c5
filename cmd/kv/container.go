package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"kv/cmd/kv/internal/target"
	"kv/node"
	"kv/repl/script"
	"kv/repl/session"
)

// This file warns of addresses on the loopback interface of a container, which a published port does not reach.

// isContainerMain reports whether this process is the main program of a container: process 1, or the program that
// an init was told to run, as in `docker-init -- kv node`. A command in a container's shell is neither, even after the
// init has adopted it.
func isContainerMain() bool {
	if os.Getppid() != 1 {
		return os.Getpid() == 1
	}
	parent, _ := os.ReadFile("/proc/1/cmdline") // only Linux has it
	program, _, _ := strings.Cut(string(parent), "\x00")
	arguments := "\x00" + strings.Join(os.Args[1:], "\x00") + "\x00"
	return slices.Contains(jobMakers, filepath.Base(program)) && strings.HasSuffix(string(parent), arguments)
}

// onlyInside returns the warning about an address.
func onlyInside(address string) string {
	return address + " may work only inside this container. To reach it from outside, see " + servicesPage + "."
}

// containerWarning returns the warning for a node that listens on the loopback interface of its container, or "".
func (n *nodeFlags) containerWarning(member *node.Node) string {
	switch {
	case !isContainerMain():
		return ""
	case n.advisor.ListensOnLoopback():
		return onlyInside("the address " + member.KVAddress())
	case target.IsLoopback(n.metricsAddr):
		return onlyInside("the metrics address " + n.metricsAddr)
	}
	return ""
}

// warnInContainer warns at the start of a playground, and in any other shell once it has printed the link to its page.
func (sf *shellFlags) warnInContainer(session *script.Session) {
	switch {
	case sf.lines != "" || sf.file != "" || !isContainerMain():
	case session.Env.Playground != nil:
		fmt.Fprintln(sf.remarks(), "warning: "+onlyInside("the address of each node and of the page"))
	default:
		session.Observers = append(session.Observers, pageWarning{remarks{session.Err}})
	}
}

// pageWarning warns after the command `web`.
type pageWarning struct{ out remarks }

// Observe implements session.Observer.
func (w pageWarning) Observe(ctx context.Context, c *session.Command) context.Context {
	c.AfterEnd(func(r session.Result) {
		if c.Runs() && !c.Asked && c.Parsed.Name == "web" && r.Err == nil {
			fmt.Fprintln(w.out, "warning: "+onlyInside("the address of the page"))
		}
	})
	return ctx
}
