package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/gofrs/flock"

	"kv/repl/command"
	"kv/repl/print"
)

// This file has the contexts of release e01555d: clusters by name, in kv/contexts.json.

// contexts is the content of the file.
type contexts struct {
	Current string                  `json:"current,omitempty"`
	All     map[string]savedContext `json:"contexts"`

	file string
}

type savedContext struct {
	Addresses []string `json:"addresses"`
	tlsFiles
	Output print.Format `json:"output,omitempty"`
	Prompt string       `json:"prompt,omitempty"` // has no effect
}

// readContexts reads the file, which need not exist.
func readContexts() (*contexts, error) {
	dir, err := os.UserConfigDir()
	if err != nil {
		return nil, err
	}
	c := &contexts{file: filepath.Join(dir, "kv", "contexts.json")}
	data, err := os.ReadFile(c.file)
	if errors.Is(err, fs.ErrNotExist) {
		return c, nil
	}
	if err == nil {
		err = json.Unmarshal(data, c)
	}
	if err != nil {
		return nil, fmt.Errorf("read the contexts in %s: %w", c.file, err)
	}
	return c, nil
}

func (c *contexts) find(name string) (savedContext, error) {
	saved, ok := c.All[name]
	if !ok {
		return saved, command.NotFound("there is no context %q; `kv context list` lists them", name)
	}
	return saved, nil
}

// chosen returns when this release made the context current, and false if e01555d did. Such a context is not used:
// b749f9c ignored it, and its scripts must not begin to write to another cluster.
func (c *contexts) chosen() (time.Time, bool) {
	name, _ := os.ReadFile(c.file + ".current")
	info, err := os.Stat(c.file + ".current")
	if err != nil || string(name) != c.Current {
		return time.Time{}, false
	}
	return info.ModTime(), true
}

// use makes a context current; "" makes none.
func (c *contexts) use(name string) error {
	c.Current = name
	return new(command.Host).WriteFile(c.file+".current", true, func(w io.Writer) error {
		_, err := io.WriteString(w, name)
		return err
	})
}

// changeContexts changes the file, as one step for all processes.
func changeContexts(change func(*contexts) error) error {
	c, err := readContexts()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(c.file), 0o700); err != nil {
		return err
	}
	lock := flock.New(c.file + ".lock")
	if err := lock.Lock(); err != nil {
		return err
	}
	defer lock.Close()
	if c, err = readContexts(); err != nil {
		return err
	}
	if c.All == nil {
		c.All = make(map[string]savedContext)
	}
	if err := change(c); err != nil {
		return err
	}
	return new(command.Host).WriteFile(c.file, true, func(w io.Writer) error { return json.NewEncoder(w).Encode(c) })
}

var contextCommand = &command.Command{
	Name: "context", Args: "[add|use|list|show|remove] [NAME] [HOST:PORT,…]", Hidden: true, Help: "Keep clusters by name.",
	More: "Use $KV_ADDR or `kv login` instead. `use -` selects no context. The -o of `add` is saved as the format of the context.",
	New: func(f *flag.FlagSet) command.Run {
		var added savedContext
		added.define(f)
		f.StringVar(&added.Prompt, "prompt", "", command.Hidden)
		command.Choice(f, &added.Output, "o", "print answers as `"+print.AllFormats()+"`")
		return func(_ context.Context, env *command.Env, args []string) (any, error) {
			answer, err := runContext(cmp.Or(command.First(args), "list"), args[min(1, len(args)):], added)
			if err != nil || added.Output == "" {
				return answer, err
			}
			return print.Stream(func(w io.Writer) error { return (&print.Printer{Out: w, Format: added.Output}).Value(answer, 0) }), nil
		}
	},
}

func runContext(verb string, args []string, added savedContext) (any, error) {
	name := command.First(args)
	switch {
	case verb == "add" && len(args) == 2:
		return changedContext{name, "added"}, addContext(name, args[1], added)
	case verb == "use" && name == "-":
		return changedContext{"", "used"}, changeContexts(func(c *contexts) error { return c.use("") })
	case verb == "use" && len(args) == 1:
		return changedContext{name, "used"}, changeContexts(func(c *contexts) error {
			if _, err := c.find(name); err != nil {
				return err
			}
			return c.use(name)
		})
	case verb == "remove" && len(args) == 1:
		return changedContext{name, "removed"}, changeContexts(func(c *contexts) error {
			_, err := c.find(name)
			if delete(c.All, name); c.Current == name {
				c.Current = ""
			}
			return err
		})
	case verb == "list" && len(args) == 0, verb == "show" && len(args) <= 1:
		return showContexts(verb == "list", name)
	}
	return nil, command.Misuse("write add NAME HOST:PORT, use NAME, list, show [NAME] or remove NAME")
}

var contextName = regexp.MustCompile(`^[A-Za-z0-9][-\w.]{0,63}$`)

// addContext saves a context. The first one becomes current.
func addContext(name, addresses string, added savedContext) (err error) {
	if !contextName.MatchString(name) {
		return command.Misuse("%q is not a name: use at most 64 letters, digits, dots, dashes and underscores", name)
	}
	for _, file := range []*string{&added.CA, &added.Cert, &added.Key} {
		if *file != "" && err == nil {
			*file, err = filepath.Abs(*file)
		}
	}
	options, invalid := added.options()
	if err = cmp.Or(err, invalid); err != nil {
		return err
	}
	added.Addresses = splitAddresses(addresses)
	c, err := newClient(added.Addresses, 0, options...) // checks the addresses, and does not connect
	if err != nil {
		return err
	}
	defer c.Close()
	return changeContexts(func(c *contexts) error {
		if c.All[name] = added; c.Current == "" || c.Current == name {
			return c.use(name)
		}
		return nil
	})
}

// showContexts returns all contexts, or the one with a name, or the current one.
func showContexts(all bool, name string) (any, error) {
	c, err := readContexts()
	if err != nil {
		return nil, err
	}
	_, chosen := c.chosen()
	show := func(name string) shownContext {
		s := c.All[name]
		return shownContext{name, chosen && name == c.Current, s.Addresses, s.tlsFiles != tlsFiles{}, s.tlsFiles, s.Output, s.Prompt}
	}
	if name = cmp.Or(name, c.Current); !all {
		if name == "" {
			return nil, command.Misuse("no context is in use; name one")
		}
		_, err := c.find(name)
		return show(name), err
	}
	list := []shownContext{}
	for _, name := range slices.Sorted(maps.Keys(c.All)) {
		list = append(list, show(name))
	}
	return list, nil
}

type shownContext struct {
	Name      string   `json:"name"`
	Used      bool     `json:"used"`
	Addresses []string `json:"addresses"`
	TLS       bool     `json:"tls"`
	tlsFiles
	Output print.Format `json:"output,omitempty" head:",omitempty"`
	Prompt string       `json:"prompt,omitempty" head:"-"`
}

func (shownContext) DeprecatedFields() (string, map[string]any) {
	return "name used addresses tls ca cert key server_name output prompt", nil
}

type changedContext struct {
	Name string `json:"name,omitempty"`
	Done string `json:"done"`
}

func (changedContext) DeprecatedFields() (string, map[string]any) { return "name done", nil }

// Draw implements print.Drawer.
func (c changedContext) Draw(int) string {
	return "OK  " + cmp.Or(c.Name, "no context") + " is " + c.Done
}
