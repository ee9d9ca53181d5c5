package script

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strings"

	"github.com/fatih/color"

	"kv/repl/command"
	"kv/repl/print"
)

func (s *Session) help(_ context.Context, _ *command.Env, args []string) (any, error) {
	if len(args) == 0 {
		return s.overview(), nil
	}
	c, _, err := s.table.Find(args)
	if err != nil {
		family := slices.DeleteFunc(s.overview(), func(t topic) bool { return !strings.HasPrefix(t.Command, args[0]+" ") })
		if len(args) == 1 && len(family) > 0 {
			return family, nil
		}
		return nil, err
	}
	return print.Prose(c.Manual()), nil
}

// topic is a command in the list of `help`.
type topic struct {
	Group      string   `json:"group" csv:"3"`
	Usage      string   `json:"usage" csv:"4"`
	Help       string   `json:"help" csv:"6"`
	Command    string   `json:"command" csv:"1"`
	Aliases    []string `json:"aliases" csv:"2"`
	Summary    string   `json:"summary" csv:"5"` // the same as Help
	Options    []option `json:"options"`
	Playground bool     `json:"playground_only"`
	InBlock    bool     `json:"in_transaction"`
	Writes     bool     `json:"writes"`
	Example    string   `json:"example" print:"null"`
}

// option is a flag of a topic.
type option struct {
	Help   string `json:"help"`
	Option string `json:"option"`
	Value  string `json:"value"`
}

func topicOf(group string, c *command.Command) topic {
	t := topic{
		Group: group, Command: c.Name, Aliases: append([]string{}, c.Aliases...), Usage: strings.TrimSpace(c.Name + " " + c.Args),
		Help: c.Help, Summary: c.Help, Options: []option{}, Example: c.Example,
		Playground: c.Playground, InBlock: slices.Contains(blockLines, c.Name), Writes: c.Writes,
	}
	flags := new(flag.FlagSet)
	if c.New != nil {
		c.New(flags)
	}
	flags.VisitAll(func(f *flag.Flag) {
		if f.Usage != command.Hidden {
			value, help := flag.UnquoteUsage(f)
			t.Options = append(t.Options, option{help, "-" + f.Name, value})
		}
	})
	return t
}

// overview is the answer of `help`.
type overview []topic

// overview lists the commands, without those that need a playground where there is none.
func (s *Session) overview() overview {
	var all overview
	for _, g := range s.table {
		for _, c := range g.Commands {
			if !c.Hidden && (!c.Playground || s.Env.Playground != nil) {
				all = append(all, topicOf(g.Title, c))
			}
		}
	}
	return all
}

// Draw implements print.Drawer.
func (o overview) Draw(width int) string {
	var b strings.Builder
	for i, t := range o {
		if i == 0 || t.Group != o[i-1].Group {
			fmt.Fprintln(&b, color.New(color.Bold).Sprint(t.Group))
		}
		fmt.Fprintf(&b, "  %-26s  %s\n", t.Usage, t.Help)
	}
	return print.Prose(b.String() + "`help COMMAND` has details. Every command takes -o " + print.AllFormats() + ".").Draw(width)
}
