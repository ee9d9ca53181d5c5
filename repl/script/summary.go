package script

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/fatih/color"

	"kv/repl/advice"
	"kv/repl/command"
	"kv/repl/print"
)

// This file has the answer of `help` on a terminal, which fits on a screen.

const (
	summaryRows = 22          // of a terminal of 24, with the line that asked and the next prompt
	kindWait    = time.Second // the longest that `help` waits to learn whether the cluster is etcd
)

// audience is what `help` is chosen for.
type audience struct {
	title string
	// first are the commands to begin with, the most useful first. A name that is no command is passed over.
	first []string
	// start says how to get a cluster; "" in a shell, which has one.
	start string
	etcd  bool
	open  bool // the cluster has no users
}

// audience returns what the session works on. A single command asks no cluster.
func (s *Session) audience(ctx context.Context) audience {
	c := s.Connection().Client
	if s.Single || c == nil {
		return audience{
			title: "To begin with kv", first: []string{"playground", "node", "repl", "put", "get", "list", "health"},
			start: "`kv node -bootstrap` starts a cluster, and `kv node -join HOST:PORT` joins it.",
		}
	}
	ctx, cancel := context.WithTimeout(ctx, kindWait)
	defer cancel()
	open := c.Credentials() == nil
	switch {
	case s.Env.Playground != nil:
		first := []string{"put", "get", "explain", "kill", "start", "why", "learn", "leader", "members", "list"}
		return audience{title: "In this playground", first: first, open: open}
	case c.IsEtcd(ctx):
		first := []string{"tree", "find", "list", "get", "watch", "members", "health", "leader", "put"}
		return audience{title: "On this etcd", first: first, etcd: true}
	case open:
		first := []string{
			"put", "get", "delete", "leader", "join", "explain", "members", "health", "list", "tree", "find",
		}
		return audience{title: "On this open cluster", first: first, open: true}
	}
	first := []string{"whoami", "put", "get", "leader", "join", "explain", "health", "token", "list", "tree", "find"}
	return audience{title: "On this secured cluster", first: first}
}

// summary explains a few commands, and names all that work on the cluster.
type summary struct {
	title  string
	start  string
	more   string
	first  []*command.Command
	groups command.Table
}

func (s *Session) summary(ctx context.Context) summary {
	a := s.audience(ctx)
	const more = "More: `help COMMAND`, `help GROUP`, `help all`, `help words`"
	m := summary{title: a.title, start: advice.Reword(s.Out, a.start), more: advice.Reword(s.Out, more)}
	if s.Single {
		m.start += aboutAddr
	}
	for _, g := range s.tableFor(a, s.table) {
		g.Commands = command.Table{g}.All()
		if len(g.Commands) > 0 {
			m.groups = append(m.groups, g)
		}
	}
	all := m.groups.All()
	for _, name := range a.first {
		if i := slices.IndexFunc(all, func(c *command.Command) bool { return c.Name == name }); i >= 0 {
			m.first = append(m.first, all[i])
		}
	}
	return m
}

// Draw implements print.Drawer. What does not fit is left out: first explanations, then the last names of long groups.
func (m summary) Draw(width int) string {
	const fewest = 3 // explanations
	text := ""
	for explained, rows := len(m.first), summaryRows; rows > 0; {
		text = m.draw(width, explained, rows)
		switch {
		case strings.Count(text, "\n") < summaryRows:
			return text
		case explained > fewest:
			explained--
		default:
			rows--
		}
	}
	return text
}

// draw explains so many commands, and gives each group at most so many rows.
func (m summary) draw(width, explained, rows int) string {
	bold := color.New(color.Bold).Sprint
	lines, column := []string{bold(m.title)}, 0
	for _, c := range m.first[:explained] {
		column = max(column, print.Width(shortUsage(c)))
	}
	for _, c := range m.first[:explained] {
		lines = append(lines, print.Prose("  "+print.Pad(shortUsage(c), column)+"  "+c.Help).Draw(width))
	}
	if m.start != "" {
		lines = append(lines, print.Prose(m.start).Draw(width))
	}
	column = 0
	for _, g := range m.groups {
		column = max(column, len(g.Title)+2)
	}
	for _, g := range m.groups {
		lines = append(lines, groupRows(print.Pad(bold(g.Title), column), command.Table{g}.Names(), width, rows))
	}
	return strings.Join(append(lines, print.Wrap(m.more, width, 0)), "\n")
}

// shortUsage returns the name of a command, with its arguments if they leave room for its help at 60 columns.
func shortUsage(c *command.Command) string {
	const most = 15
	if usage := c.Name + " " + c.Args; print.Width(usage) <= most {
		return usage
	}
	return c.Name
}

// groupRows returns a title with as many names as fit in so many rows.
func groupRows(title string, names []string, width, rows int) string {
	text := ""
	for n := len(names); n > 0; n-- {
		shown := strings.Join(names[:n], " ")
		if n < len(names) {
			shown += " …"
		}
		text = print.Wrap(title+shown, width, print.Width(title))
		if strings.Count(text, "\n") < rows {
			break
		}
	}
	return text
}
