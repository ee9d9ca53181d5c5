package profile

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/gofrs/flock"

	"kv/internal/safefile"
	"kv/internal/words"
	"kv/repl/print"
)

// Contexts is the content of kv/contexts.json.
type Contexts struct {
	// Current is the name of the context for commands that name no cluster; see Chosen.
	Current string             `json:"current,omitempty"`
	All     map[string]Context `json:"contexts"`

	file string
}

// Context is a cluster with a name.
type Context struct {
	Addresses []string `json:"addresses"`
	TLSFiles
	Output print.Format `json:"output,omitempty"`
	// Credentials is the path of a credentials file, which may be that of a login; "" for none.
	Credentials string `json:"credentials,omitempty"`
	// Secret is the path of the nodes' secret; "" for none.
	Secret string `json:"secret,omitempty"`
	// User is the user of an etcd; "" for none.
	User string `json:"user,omitempty"`
}

// HasIdentity reports whether the context says who the user is.
func (c Context) HasIdentity() bool {
	return c.Credentials != "" || c.Secret != "" || c.User != "" || c.Cert != ""
}

// TLSFiles are the settings of TLS for a cluster that is reached without a credentials file. All may be empty.
type TLSFiles struct {
	CA         string `json:"ca,omitempty"`
	Cert       string `json:"cert,omitempty"`
	Key        string `json:"key,omitempty"`
	ServerName string `json:"server_name,omitempty"`
}

// ReadContexts reads the file, which need not exist.
func ReadContexts() (*Contexts, error) {
	file, err := contextsFile()
	if err != nil {
		return nil, err
	}
	c := &Contexts{file: file}
	data, err := safefile.ReadFile(c.file)
	if err != nil && isAbsent(c.file) {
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

// Find returns the context with a name, or a print.VerdictError.
func (c *Contexts) Find(name string) (Context, error) {
	saved, ok := c.All[name]
	if !ok {
		text := fmt.Sprintf("there is no context %q; `kv context list` lists them", name)
		return saved, &print.VerdictError{Text: text, Kind: print.Absent}
	}
	return saved, nil
}

// Chosen returns when the context became current, and whether the user has chosen it. A second file records both. See
// ProposeContext for a context that is not chosen. The release with protocol 1 wrote no such file, and the next release
// ignored contexts, so the user may have forgotten that choice.
func (c *Contexts) Chosen() (at time.Time, chosen bool, err error) {
	name, err := safefile.ReadFile(c.choiceFile())
	if err != nil && isAbsent(c.choiceFile()) {
		return time.Time{}, false, nil
	}
	if err != nil || strings.TrimSuffix(string(name), proposed) != c.Current {
		return time.Time{}, false, err
	}
	info, err := os.Stat(c.choiceFile())
	if err != nil {
		return time.Time{}, false, err
	}
	return info.ModTime(), string(name) == c.Current, nil
}

// proposed follows the name in the choice file after ProposeContext.
const proposed = "?"

func (c *Contexts) choiceFile() string { return c.file + ".current" }

// choose makes a context current; "" makes none. The name may end in proposed.
func (c *Contexts) choose(name string) error {
	c.Current = strings.TrimSuffix(name, proposed)
	return safefile.WriteFile(c.choiceFile(), safefile.WriteOptions{}, func(w io.Writer) error {
		_, err := io.WriteString(w, name)
		return err
	})
}

var contextName = words.Regexp(`^[A-Za-z0-9][-\w.]{0,63}$`)

// CheckName returns a print.UsageError unless a context may have the name.
func CheckName(name string) error {
	if !contextName.MatchString(name) {
		text := fmt.Sprintf("%q is not a name: use at most 64 letters, digits, dots, dashes and underscores", name)
		return &print.UsageError{Text: text}
	}
	return nil
}

// AddContext saves or replaces a context, whose name has passed CheckName. It becomes current if no other is.
func AddContext(name string, added Context) error {
	return change(func(c *Contexts) error {
		c.All[name] = added
		if c.Current == "" || c.Current == name {
			return c.choose(name)
		}
		return nil
	})
}

// SaveContext is AddContext, but does not change which context is current.
func SaveContext(name string, added Context) error {
	return change(func(c *Contexts) error {
		c.All[name] = added
		return nil
	})
}

// ProposeContext saves a context, and makes it current but not chosen. Commands that name no cluster are then refused
// until the user chooses a context or a login.
func ProposeContext(name string, added Context) error {
	return change(func(c *Contexts) error {
		c.All[name] = added
		return c.choose(name + proposed)
	})
}

// UseContext makes a context current.
func UseContext(name string) error {
	return change(func(c *Contexts) error {
		if _, err := c.Find(name); err != nil {
			return err
		}
		return c.choose(name)
	})
}

// UseNoContext makes no context current.
func UseNoContext() error { return change(func(c *Contexts) error { return c.choose("") }) }

// RemoveContext deletes a context.
func RemoveContext(name string) error {
	return change(func(c *Contexts) error {
		if _, err := c.Find(name); err != nil {
			return err
		}
		delete(c.All, name)
		if c.Current == name {
			c.Current = ""
		}
		return nil
	})
}

// change changes the file, as one step for all processes.
func change(edit func(*Contexts) error) error {
	c, err := ReadContexts()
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
	if c, err = ReadContexts(); err != nil {
		return err
	}
	if c.All == nil {
		c.All = make(map[string]Context)
	}
	if err := edit(c); err != nil {
		return err
	}
	return safefile.WriteFile(c.file, safefile.WriteOptions{},
		func(w io.Writer) error { return json.NewEncoder(w).Encode(c) })
}
