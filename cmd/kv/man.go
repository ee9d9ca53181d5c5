package main

import (
	"cmp"
	"context"
	_ "embed"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"

	"kv/node"
	"kv/repl/command"
	"kv/repl/print"
)

// manFrame is the man page without the commands.
//
//go:embed man.roff
var manFrame string

func (s streams) man() *command.Command {
	return &command.Command{
		Name: "man", Help: "Print the man page.",
		Example: "kv man | man -l -",
		Run:     func(context.Context, *command.Env, []string) (any, error) { return manPage(), nil },
	}
}

// examplesOf returns the example that help shows for a command, and those that the reference and the man page add.
func examplesOf(c *command.Command) []string {
	return append([]string{cmp.Or(c.Example, c.Name)}, c.MoreExamples...)
}

// documented returns the commands that the reference and the man page describe, and one that stands for their common flags.
func documented() (groups command.Table, common *command.Command) {
	session, _ := streams{out: io.Discard, err: io.Discard}.newSession("help")
	defer session.Close()
	for _, g := range session.Table() {
		if g.Commands = (command.Table{g}).All(); len(g.Commands) > 0 {
			groups = append(groups, g)
		}
	}
	return groups, &command.Command{
		Name: "COMMAND", Help: "Every command takes -o. As arguments of kv, the commands of the shell also take the other flags.",
		Example: "kv get greeting -addr localhost:8081 -o json",
		MoreExamples: []string{
			"kv members -credentials admin.pem -color never -timeout 30s",
			"kv backup -dir backups -addr db1:8080 -secret kv.secret",
			"kv health -context prod",
			"kv list -addr localhost:2379 -cacert ca.crt -cert app.crt -key app.key -user app",
		},
		New: func(f *flag.FlagSet) command.Run {
			f.String("o", "", "print the answer as `"+print.AllFormats()+"`")
			session.Global(f)
			return nil
		},
	}
}

// flagsOf returns the flags that help shows for a command.
func flagsOf(c *command.Command) (flags []*flag.Flag) {
	set := new(flag.FlagSet)
	if c.New != nil {
		c.New(set)
	}
	set.VisitAll(func(f *flag.Flag) { flags = append(flags, f) })
	return slices.DeleteFunc(flags, func(f *flag.Flag) bool { return f.Usage == command.Hidden })
}

// manPage returns kv(1) in roff.
func manPage() string {
	groups, common := documented()
	var b strings.Builder
	b.WriteString(".SH OPTIONS\n")
	writeRoff(&b, common)
	for _, g := range groups {
		fmt.Fprintf(&b, ".SH \"COMMANDS: %s\"\n", strings.ToUpper(g.Title))
		for _, c := range g.Commands {
			fmt.Fprintf(&b, ".SS \"%s\"\n", roff(strings.TrimSpace(c.Name+" "+c.Args)))
			writeRoff(&b, c)
		}
	}
	return strings.TrimSpace(strings.NewReplacer("@VERSION@", node.Version, "@COMMANDS@\n", b.String()).Replace(manFrame))
}

// writeRoff writes the description, the flags and the examples of a command.
func writeRoff(b *strings.Builder, c *command.Command) {
	fmt.Fprintln(b, roff(c.Help))
	for _, f := range flagsOf(c) {
		value, help := flag.UnquoteUsage(f)
		fmt.Fprintf(b, ".TP\n\\fB%s\\fR \\fI%s\\fR\n%s\n", roff("-"+f.Name), roff(value), roff(help))
	}
	for paragraph := range strings.SplitSeq(strings.TrimSpace(c.More), "\n\n") {
		if paragraph != "" {
			fmt.Fprintf(b, ".PP\n%s\n", roffParagraph(paragraph))
		}
	}
	if len(c.Aliases) > 0 {
		fmt.Fprintf(b, ".PP\nAlias: %s\n", roff(strings.Join(c.Aliases, ", ")))
	}
	b.WriteString(".PP\n")
	for _, example := range examplesOf(c) { // one that is too long continues with a deeper indent
		fmt.Fprintf(b, ".in +8n\n.ti -4n\n%s\n.in\n", roff(example))
	}
}

// roffParagraph returns a paragraph of help, in which indented lines are the rows of a table.
func roffParagraph(text string) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if lines[i] = roff(line); strings.HasPrefix(line, " ") {
			lines[i] += "\n.br"
		}
	}
	return strings.Join(lines, "\n")
}

var roffEscapes = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, `"`, `\(dq`, "^", `\(ha`, "~", `\(ti`, "…", "...")

// roff escapes a line, so that it is shown as it is and can be copied into a shell.
func roff(line string) string {
	if line = roffEscapes.Replace(line); strings.HasPrefix(line, ".") {
		return `\&` + line
	}
	return line
}
