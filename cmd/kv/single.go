package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"kv/client"
	"kv/cmd/kv/internal/target"
	"kv/cmd/kv/internal/tuning"
	"kv/internal/words"
	"kv/repl"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
)

// runSingle runs a command of the shell that was given as the arguments of kv, and returns the exit code.
func (s streams) runSingle(
	ctx context.Context, session *script.Session, shared *connection, c *command.Command, args []string,
) int {
	editor := &editor{streams: s}
	ctx, stop := editor.interruptible(ctx)
	defer stop()
	tuning.TuneCommand(ctx)
	if c.Paged && s.out == os.Stdout { // with other streams, the command shares its process
		tuning.UseOneProcessor()
	}
	shared.ctx = ctx
	person := &singlePerson{editor: editor, ctx: ctx, command: c, connection: shared}
	if !c.RunsScript {
		session.Env.Person = person
	}
	shared.single.forPerson = !c.RunsScript && session.Env.Audience != command.Unattended
	code, _ := session.Run(ctx, script.Quote(args))
	if advice := shared.single.advice(shared.last.err); advice != "" {
		_ = session.Err.Line(print.Dim(advice)) // there is nowhere to report it
	}
	interrupted := ctx.Err() != nil && !c.EndsBySignal
	if code == print.ExitOK && (person.declined || interrupted) {
		code = print.ExitFailed
		if shared.last.isComparison {
			code = print.ExitNoAnswer
		}
	}
	if code != print.ExitOK {
		editor.rescue()
		return code
	}
	shared.updateCredentials(ctx)
	return code
}

// singlePerson is the command.Person of a single command. It is asked only if a person is known to be there: they have
// typed the command, or have used the editor.
type singlePerson struct {
	*editor
	ctx        context.Context
	command    *command.Command
	connection *connection
	declined   bool // the last question
}

func (p *singlePerson) HasEditor() bool { return repl.Terminal(p.in, p.out) }
func (p *singlePerson) Above(string)    {}
func (p *singlePerson) isThere() bool   { return p.used || p.typed() }

func (p *singlePerson) Confirm(question string) bool {
	if p.isThere() && asksAboutCluster(p.command) {
		p.connection.nameCluster(p.remarks())
	}
	p.declined = p.isThere() && !p.ask(p.ctx, question)
	return !p.declined
}

func (p *singlePerson) Offer(question string) bool { return !p.isThere() || p.offer(p.ctx, question) }

// asksAboutCluster reports whether the questions of a command are about keys, users or members. The programs of kv ask
// about contexts and logins, and a command that overwrites something outside the cluster asks about a file.
func asksAboutCluster(c *command.Command) bool { return !c.Asks && (c.Writes || !c.Overwrites) }

// nameCluster prints the address of the cluster, unless the person has been told which cluster it is.
func (c *connection) nameCluster(to remarks) {
	if c.isUsed && !c.isNamed {
		fmt.Fprintf(to, "Using the cluster at %s.\n", print.Visible(strings.Join(c.cluster.Addresses, ",")))
		c.isNamed = true
	}
}

// singleAddress advises a person whose command fails because the one member that it knows is down.
type singleAddress struct {
	client    *client.Client // nil if the errors are for a program
	forPerson bool           // a person has typed the command
	advised   bool           // the error has said how to start a node
}

// noNode is script.Connection.NoNode for a single command.
func (a *singleAddress) noNode(cluster target.Cluster) string {
	if !a.forPerson || a.client == nil || a.meantEtcdctl() {
		return ""
	}
	advice := noNodeAdvice(cluster, "add -addr %s.")
	a.advised = advice != ""
	return advice
}

// meantEtcdctl reports whether the command has used the default address, although etcdctl would use another one.
func (a *singleAddress) meantEtcdctl() bool {
	return os.Getenv("ETCDCTL_ENDPOINTS") != "" && a.client.Addresses()[0] == "localhost:8080"
}

// advice returns how to reach the cluster, "" if that was not the cause of an error.
func (a *singleAddress) advice(err error) string {
	if !errors.Is(err, client.ErrUnreachable) || a.advised || a.client == nil || len(a.client.Addresses()) != 1 {
		return ""
	}
	if a.meantEtcdctl() {
		return "kv does not take its address from ETCDCTL_ENDPOINTS. To use that cluster, set KV_ADDR=$ETCDCTL_ENDPOINTS."
	}
	address, other, more := a.client.Addresses()[0], "HOST:PORT", ""
	if address == "localhost:8080" {
		other = "localhost:8081" // the next member in the README and in a playground
		more = " A node that was started with -host HOST needs -addr HOST:8080."
	}
	return fmt.Sprintf("If only this member is down, ask another member: -addr %s. "+
		"With KV_ADDR=%s,%[1]s, kv tries both.", other, words.ShellWord(address)) + more
}
