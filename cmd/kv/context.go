package main

import (
	"cmp"
	"context"
	"flag"
	"io"
	"maps"
	"path/filepath"
	"slices"

	"kv/cmd/kv/internal/profile"
	"kv/cmd/kv/internal/target"
	"kv/repl/command"
	"kv/repl/print"
)

var contextCommand = &command.Command{
	Name: "context", Args: "[add|use|list|show|remove] [NAME] [HOST:PORT,…]", Hidden: true, Help: "Keep clusters by name.",
	More: "Use $KV_ADDR or `kv login` instead. `use -` selects no context. The -o of `add` is saved as the format of the context.",
	New: func(f *flag.FlagSet) command.Run {
		var added profile.Context
		f.StringVar(&added.CA, "ca", "", command.Hidden)
		f.StringVar(&added.Cert, "cert", "", command.Hidden)
		f.StringVar(&added.Key, "key", "", command.Hidden)
		f.StringVar(&added.ServerName, "server-name", "", command.Hidden)
		f.StringVar(&added.Prompt, "prompt", "", command.Hidden)
		command.OneOf(f, &added.Output, "o", print.AllFormats(), "print answers as %s")
		return func(_ context.Context, env *command.Env, args []string) (any, error) {
			answer, err := runContext(cmp.Or(command.First(args), "list"), args[min(1, len(args)):], added)
			if err != nil || added.Output == "" {
				return answer, err
			}
			return print.Stream(func(w io.Writer) error { return (&print.Printer{Out: w, Format: added.Output}).Value(answer, 0) }), nil
		}
	},
}

func runContext(verb string, args []string, added profile.Context) (any, error) {
	name := command.First(args)
	switch {
	case verb == "add" && len(args) == 2:
		return changedContext{name, "added"}, addContext(name, args[1], added)
	case verb == "use" && name == "-":
		return changedContext{"", "used"}, profile.UseNoContext()
	case verb == "use" && len(args) == 1:
		return changedContext{name, "used"}, profile.UseContext(name)
	case verb == "remove" && len(args) == 1:
		return changedContext{name, "removed"}, profile.RemoveContext(name)
	case verb == "list" && len(args) == 0, verb == "show" && len(args) <= 1:
		return showContexts(verb == "list", name)
	}
	return nil, command.Misuse("write add NAME HOST:PORT, use NAME, list, show [NAME] or remove NAME")
}

// addContext checks a context and saves it.
func addContext(name, addresses string, added profile.Context) error {
	if err := profile.CheckName(name); err != nil {
		return err
	}
	for _, file := range []*string{&added.CA, &added.Cert, &added.Key} {
		if *file == "" {
			continue
		}
		absolute, err := filepath.Abs(*file)
		if err != nil {
			return err
		}
		*file = absolute
	}
	added.Addresses = target.Split(addresses)
	if err := target.Check(added); err != nil {
		return err
	}
	return profile.AddContext(name, added)
}

// showContexts returns all contexts, or the one with a name, or the current one.
func showContexts(all bool, name string) (any, error) {
	c, err := profile.ReadContexts()
	if err != nil {
		return nil, err
	}
	_, chosen := c.Chosen()
	show := func(name string) shownContext {
		s := c.All[name]
		return shownContext{
			Name: name, Used: chosen && name == c.Current, Addresses: s.Addresses, Output: s.Output, Prompt: s.Prompt,
			TLS: s.TLSFiles != profile.TLSFiles{}, CA: s.CA, Cert: s.Cert, Key: s.Key, ServerName: s.ServerName,
		}
	}
	if !all {
		name = cmp.Or(name, c.Current)
		if name == "" {
			return nil, command.Misuse("no context is in use; name one")
		}
		_, err := c.Find(name)
		return show(name), err
	}
	list := []shownContext{}
	for _, name := range slices.Sorted(maps.Keys(c.All)) {
		list = append(list, show(name))
	}
	return list, nil
}

type shownContext struct {
	Name       string       `json:"name"`
	Used       bool         `json:"used"`
	Addresses  []string     `json:"addresses"`
	TLS        bool         `json:"tls"`
	CA         string       `json:"ca" print:"null" head:",omitempty"`
	Cert       string       `json:"cert" print:"null" head:",omitempty"`
	Key        string       `json:"key" print:"null" head:",omitempty"`
	ServerName string       `json:"server_name" print:"null" head:"server name,omitempty"`
	Output     print.Format `json:"output" print:"null" head:",omitempty"`
	Prompt     string       `json:"prompt" print:"null" head:"-"`
}

type changedContext struct {
	Name string `json:"name" print:"null"`
	Done string `json:"done"`
}

// Draw implements print.Drawer.
func (c changedContext) Draw(int) string {
	return "OK  " + cmp.Or(c.Name, "no context") + " is " + c.Done
}
