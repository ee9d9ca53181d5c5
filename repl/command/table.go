package command

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"slices"
	"strings"
	"time"

	"kv/repl/keyspace"
	"kv/repl/print"
)

// Table is all commands of a shell, in groups.
type Table []Group

// Group is commands that belong together, under a title in the list of `help`.
type Group struct {
	Title    string
	Commands []*Command
	// Hints answer lines that are no commands of kv, such as those of other tools. A key is such a line, whose
	// arguments are in upper case. Its value is a fixed text that names kv's command:
	//
	//	"setnx KEY VALUE": "write `put KEY VALUE -if-absent`"
	//
	// A hint drops the other words that were typed, although one of them may have been meant to choose the cluster. So
	// a command in a hint must do no harm if it is pasted as it stands.
	Hints map[string]string
}

// All returns the commands of all groups, except the hidden ones.
func (t Table) All() []*Command {
	return slices.DeleteFunc(t.WithHidden(), func(c *Command) bool { return c.Hidden })
}

// WithHidden returns the commands of all groups.
func (t Table) WithHidden() []*Command {
	var all []*Command
	for _, g := range t {
		all = append(all, g.Commands...)
	}
	return all
}

// Find returns the command that words begin with, and how many words its name has. The name may be an alias, and in
// any letter case unless there is a hint for just that name.
func (t Table) Find(words []string) (c *Command, n int, err error) {
	if c, n := t.named(words, func(a, b string) bool { return a == b }); c != nil {
		return c, n, nil
	}
	c, n = t.named(words, strings.EqualFold)
	if c != nil && !slices.ContainsFunc(t, func(g Group) bool { return g.Hints[c.Name] != "" }) {
		return c, n, nil
	}
	hint := t.FindHint("", words)
	if hint.Text != "" {
		return nil, 0, &print.UnknownCommandError{Name: hint.Name, Hint: hint.Text}
	}
	first := strings.ToLower(words[0])
	unknown := &print.UnknownCommandError{Name: strings.Join(words[:min(2, len(words))], " "), Hint: "see `help`"}
	if family := t.family(first); len(family) > 0 {
		unknown.Hint = fmt.Sprintf("%s goes with %s", first, strings.Join(family, ", "))
	} else if unknown.Name = words[0]; Nearest(first, t.Names()) != "" {
		unknown.Hint = "did you mean " + Nearest(first, t.Names()) + "?"
	}
	return nil, 0, unknown
}

// named returns the command with the longest name that words begin with, nil if there is none.
func (t Table) named(words []string, equal func(a, b string) bool) (*Command, int) {
	all := t.WithHidden()
	for n := min(2, len(words)); n > 0; n-- {
		typed := strings.Join(words[:n], " ")
		is := func(name string) bool { return equal(name, typed) }
		if i := slices.IndexFunc(all, func(c *Command) bool { return is(c.Name) || slices.ContainsFunc(c.Aliases, is) }); i >= 0 {
			return all[i], n
		}
	}
	return nil, 0
}

// Names returns the names of the commands, with one word for a family such as `lease`.
func (t Table) Names() []string {
	var names []string
	for _, c := range t.All() {
		first, _, _ := strings.Cut(c.Name, " ")
		names = append(names, first)
	}
	return slices.Compact(names)
}

// family returns the second words of the commands whose first word is this.
func (t Table) family(first string) []string {
	var seconds []string
	for _, c := range t.All() {
		if second, ok := strings.CutPrefix(c.Name, first+" "); ok {
			seconds = append(seconds, second)
		}
	}
	return seconds
}

// place is where a line stands after some words.
type place struct {
	command *Command
	flags   *flag.FlagSet
	given   []string  // names of the flags that were given
	args    Signature // the arguments that may follow
	value   string    // the name of the value that the last flag waits for, "" if none does
	ended   bool      // -- has ended the flags
}

// place returns the place after words. common defines the flags that all commands share; it may be nil.
func (t Table) place(words []string, common func(*flag.FlagSet)) place {
	c, n := &Command{Args: "COMMAND…"}, 0
	if len(words) > 0 {
		var err error
		if c, n, err = t.Find(words); err != nil {
			c, n = &Command{Args: strings.Join(t.family(words[0]), "|")}, len(words)
		}
	}
	p := place{command: c, args: c.signature()}
	p.flags, _ = c.flags(common)
	for words = words[n:]; len(words) > 0; words = words[1:] {
		switch word := words[0]; {
		case c.Wraps() && word == "=": // `set n = list`
			return t.place(words[1:], common)
		case word == "--" && !p.ended:
			p.ended, p.flags = true, new(flag.FlagSet)
		case isFlag(p.flags, word) && !p.ended:
			name, _, joined := strings.Cut(flagName(word), "=")
			p.given = append(p.given, name)
			if f := LookupFlag(p.flags, name); f == nil || IsSwitch(f) || joined {
				continue
			} else if words = words[1:]; len(words) == 0 {
				p.value = accepted(f)
				return p
			}
		case len(p.args) > 0 && p.args[0].beginsCommand():
			return t.place(words, common)
		case len(p.args) > 0 && !p.args[0].Repeated:
			p.args = p.args[1:]
			if c.Wraps() { // its flags end here
				p.flags = new(flag.FlagSet)
			}
		}
	}
	return p
}

// Hint returns what may follow the words of a line, "" if nothing does or the command is not known. The last word may
// be unfinished. common defines the flags that all commands share, which are not part of the hint; it may be nil.
func (t Table) Hint(words []string, common func(*flag.FlagSet)) string {
	p := t.place(words, common)
	if p.value != "" {
		return p.value
	}
	return p.command.synopsis(p.args, func(flag string) bool { return p.flags.Lookup(flag) != nil && !slices.Contains(p.given, flag) })
}

// Expects returns the name of the argument, or of the value of a flag, that follows words, such as KEY; "" if none
// does. common defines the flags that all commands share; it may be nil.
func (t Table) Expects(words []string, common func(*flag.FlagSet)) string {
	p := t.place(words, common)
	if p.value == "" && len(p.args) > 0 {
		return p.args[0].Name
	}
	return p.value
}

// HelpLine returns the help of a word that may follow words, if that word is a command or a flag, and otherwise "".
// common defines the flags that all commands share; it may be nil.
func (t Table) HelpLine(words []string, word string, common func(*flag.FlagSet)) string {
	p := t.place(words, common)
	name := []string{word}
	switch {
	case p.value != "":
		return ""
	case strings.HasPrefix(word, "-"):
		help := ""
		if f := LookupFlag(p.flags, flagName(word)); f != nil {
			_, help = flag.UnquoteUsage(f)
		}
		return help
	case len(p.args) == 0:
		return ""
	case p.args[0].Name == CommandParam:
	case p.command.Name == "" && len(words) > 0: // the second word of a name
		name = []string{words[len(words)-1], word}
	default:
		return ""
	}
	if c, _, err := t.Find(name); err == nil {
		return c.Help
	}
	if family := t.family(word); len(family) > 0 {
		return "Followed by " + strings.Join(family, ", ") + "."
	}
	return ""
}

const (
	completeWait = 100 * time.Millisecond // the longest that the Tab key takes, except for keys
	keysWait     = time.Second            // keys take several requests
	mostWords    = keyspace.MostCandidates
)

// Complete returns the words that may follow words and begin with part, sorted, at most 100. Keys are completed up to the
// next slash. The cluster has 1 s to name them, and 100 ms for other names. A name that would be read as a flag is
// offered only after --. common defines the flags that all commands share; it may be nil.
func (t Table) Complete(ctx context.Context, env *Env, words []string, part string, common func(*flag.FlagSet)) []string {
	var found []string
	switch p := t.place(words, common); {
	case p.value == "" && strings.HasPrefix(part, "-") && !p.ended:
		dashes := part[:len(part)-len(flagName(part))]
		visible(p.flags, func(f *flag.Flag) { found = append(found, dashes+f.Name) })
	case p.value == "" && len(p.args) > 0:
		found = t.words(ctx, env, p.command, p.args[0].Name, part)
		if !p.ended {
			found = withoutFlags(p.flags, found)
		}
	default:
		found = t.words(ctx, env, p.command, p.value, part)
	}
	found = slices.DeleteFunc(found, func(w string) bool { return !strings.HasPrefix(w, part) })
	slices.Sort(found)
	found = slices.Compact(found)
	return found[:min(len(found), mostWords)]
}

// withoutFlags returns the names that Tab cannot turn into a flag. Tab also inserts the common start of several names,
// such as the -y of -y.a and -y,b.
func withoutFlags(f *flag.FlagSet, names []string) []string {
	names = slices.DeleteFunc(names, func(name string) bool { return name == "--" || isFlag(f, name) })
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		sharesFlag := func(other string) bool { return flagPattern.MatchString(keyspace.Shared(name, other)) }
		return strings.HasPrefix(name, "-") && slices.ContainsFunc(names, sharesFlag)
	})
}

// words returns what may stand for the name of an argument.
func (t Table) words(ctx context.Context, env *Env, c *Command, name, part string) []string {
	brief, cancel := context.WithTimeout(ctx, cmp.Or(env.TabWait, completeWait))
	defer cancel()
	if c.Words != nil {
		if found := c.Words(brief, env, name); found != nil {
			return found
		}
	}
	switch name {
	case CommandParam:
		return t.Names()
	case Key, Prefix, Pattern, From, To:
		return keys(ctx, env, part)
	case Member:
		if env.Client == nil {
			return nil
		}
		m, _ := env.Client.Members(brief) // without an answer there is nothing to offer
		return m.Names()
	case Node:
		if env.Playground != nil {
			return env.Playground.Names()
		}
		if env.Remote != nil { // the playground is in another process
			return t.words(ctx, env, c, Member, part)
		}
		return nil
	case File, Dir, Directory:
		return env.Host.Paths(part)
	}
	return Choices(name)
}

// keys returns the keys and folders that complete the last segment of part.
func keys(ctx context.Context, env *Env, part string) []string {
	if env.Client == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(env.TabWait, keysWait))
	defer cancel()
	found, _ := keyspace.Complete(ctx, env.Client, part, mostWords) // without an answer there is nothing to offer
	return found
}
