package keys

import (
	"bytes"
	"cmp"
	"context"
	"flag"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"kv/client"
	"kv/repl/command"

	"kv/internal/pairs"
	"kv/internal/words"
	"kv/repl/print"
	"kv/repl/syntax"
)

var compareCommand = &command.Command{
	Name: "compare", Args: "[FROM] [TO]", Help: "Show how keys differ, or what has changed.", Paged: true,
	Compares: true,
	More: "Compares two keys or, with -prefix, two prefixes at one revision, line by line. JSON on one line is\n" +
		"compared field by field. With -rev or -since, FROM is read as it was then, and TO may be left out;\n" +
		"FROM may then be a folder, and without it all keys are compared. Each key then has the author of its last\n" +
		"change, if the cluster is secured. The exit code is 1 if anything differs, and never after an error.\n" +
		"At the prompt, -since also works beyond the recorded times and on etcd, as far back as kv knows.\n\n" +
		timeForms,
	Example:      "compare -since 1m",
	MoreExamples: []string{"compare config/ staging/ -prefix -limit 10", "compare greeting -rev 12"},
	New: func(f *flag.FlagSet) command.Run {
		var c comparison
		var rev, since when
		f.BoolVar(&c.prefix, "prefix", false, "compare all keys that begin with FROM and TO")
		command.Value(f, &rev, "rev", "show the changes after revision `REV`", command.Nonzero(parseWhen))
		command.Value(f, &since, "since", "show the changes since `TIME`, such as 10m or 10:30", parseSince)
		limit := limitFlag(f)
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			switch {
			case command.Given(f, "rev") && command.Given(f, "since"):
				return nil, command.Misuse("give -rev or -since, not both")
			case !command.Given(f, "rev", "since") && len(args) < 2:
				return nil, command.Misuse("give FROM and TO, or -rev or -since")
			case len(args) == 0:
				c.prefix = true
			default:
				c.from, c.to = args[0], args[len(args)-1]
			}
			var err error
			keys := rangeOf(c.from, c.prefix || strings.HasSuffix(c.from, "/"))
			if command.Given(f, "since") {
				c.then, err = revisionSince(ctx, env, since, keys)
			} else {
				c.then, err = rev.resolve(ctx, env, keys)
			}
			if err != nil {
				return nil, err
			}
			if len(args) == 1 && !c.prefix {
				if folder, ok := folderNamed(ctx, env, c.from, c.then); ok {
					c.from, c.to, c.prefix = folder, folder, true
				}
			}
			if err := c.begin(ctx, env); err != nil {
				return nil, explainDenied(ctx, env, err)
			}
			return c.all(ctx, env, limit(env)), nil
		}
	},
}

// comparison is two keys or prefixes to compare.
type comparison struct {
	from, to string
	prefix   bool
	then     uint64 // the revision at which from is read; 0 for now
	now      uint64 // the revision at which to is read
	// since is set if keys are compared with their own past. Only those that have changed are read then.
	since *client.Differences
}

// begin fixes the present revision.
func (c *comparison) begin(ctx context.Context, env *command.Env) (err error) {
	keys := rangeOf(c.to, c.prefix)
	if c.then != 0 && c.from == c.to {
		if c.since, err = env.Client.Differences(ctx, keys, c.then); err == nil {
			c.now = c.since.Revision
		}
		return err
	}
	now, err := env.Client.List(ctx, "", client.Within(keys), client.KeysOnly(), client.Limit(1))
	if err == nil {
		c.now = now.Revision
		now.Close()
	}
	return err
}

// all yields the keys that differ, at most limit unless that is 0, and then a verdict if there are any.
func (c comparison) all(ctx context.Context, env *command.Env, limit int) iter.Seq2[divergence, error] {
	return func(yield func(divergence, error) bool) {
		defer env.Progress("")
		compared, different, kinds := uint64(0), 0, map[print.State]int{}
		for d, err := range c.pairs(ctx, env) {
			if err != nil {
				yield(d, err)
				return
			}
			compared++
			if d.isEqual() {
				if different == 0 && compared%1000 == 0 { // later it would get between the answers
					progress(env, "compared")(compared)
				}
				continue
			}
			if different == 0 {
				env.Progress("")
			} else if different == limit {
				text := fmt.Sprintf("More than %s. `-limit 0` shows all.", differ(limit))
				yield(divergence{}, &print.VerdictError{Text: text})
				return
			}
			different++
			kinds[d.Change]++
			if !yield(d.withDiff(), nil) {
				return
			}
		}
		if c.since != nil {
			compared += c.since.Unchanged()
		}
		switch {
		case compared == 0 && (c.then == 0 || !c.prefix):
			yield(divergence{}, notFound(ctx, env, c.from, c.prefix))
		case different > 0:
			text := fmt.Sprintf("%s: %d added, %d changed, %d deleted.",
				differ(different), kinds[keyAdded], kinds[keyChanged], kinds[keyDeleted])
			yield(divergence{}, &print.VerdictError{Text: text})
		case env.Screen:
			env.Note("No differences in %s at revision %d.", words.Count(compared, "key"), c.now)
		}
	}
}

func differ(keys int) string {
	if keys == 1 {
		return "1 key differs"
	}
	return words.Count(keys, "key") + " differ"
}

// pairs yields the keys of either side with their counterparts, in order. It may leave out keys that are equal.
func (c comparison) pairs(ctx context.Context, env *command.Env) iter.Seq2[divergence, error] {
	return func(yield func(divergence, error) bool) {
		if c.since != nil {
			for d, err := range c.since.All() {
				existed := d.Before != nil || !d.Last.Deleted
				next := divergenceBetween(pairOf(d.Before), pairOf(d.Now()))
				next.authored = &authored{stampOf(&d.Last.KV)}
				if existed && !yield(next, err) {
					return
				}
			}
			return
		}
		side := func(name string, revision uint64) (iter.Seq2[pair, error], func(pair) string) {
			keys := &listing{revision: revision, rest: rangeOf(name, c.prefix)}
			rest := func(p pair) string { return string(p.Key[len(name):]) }
			return iter.Seq2[pair, error](keys.all(ctx, env, 0)), rest
		}
		from, fromName := side(c.from, cmp.Or(c.then, c.now))
		to, toName := side(c.to, c.now)
		for both, err := range pairs.ByKey(from, to, fromName, toName) {
			if !yield(divergenceBetween(both.Left, both.Right), err) {
				return
			}
		}
	}
}

// divergenceBetween compares two keys, of which each may be nil.
func divergenceBetween(from, to *pair) divergence {
	switch {
	case from == nil && to == nil:
		return divergence{}
	case to == nil:
		return divergence{Change: keyDeleted, Key: from.Key, From: from}
	case from == nil:
		return divergence{Change: keyAdded, Key: to.Key, To: to}
	}
	return divergence{Change: keyChanged, Key: to.Key, From: from, To: to}
}

// The ways in which a key differs.
var (
	keyAdded   = print.State{Word: "add", Mood: print.Good}
	keyChanged = print.State{Word: "change", Mood: print.Warning}
	keyDeleted = print.State{Word: "delete", Mood: print.Bad}
)

// divergence is a key that differs.
type divergence struct {
	Change    print.State `json:"change"`
	Key       print.Bytes `json:"key"`               // that of To, or else of From
	From      *pair       `json:"from"`              // nil if the key is added
	To        *pair       `json:"to"`                // nil if it is deleted
	Diff      string      `json:"diff" print:"null"` // the hunks of a unified diff, if both values are text
	*authored `head:"-"`

	expires time.Time // in a plan, if To gets a lease of its own
}

// authored is a part of a key that is compared with its own past. It has the last change, which may be a deletion.
type authored struct{ stamp }

// author returns who has made the last change; "" if that is not known.
func (d divergence) author() string {
	if d.authored == nil {
		return ""
	}
	return print.Visible(d.authored.By)
}

// Plain implements print.Plainer. The author has a line of its own, because scripts take the rest of the first line
// for the value.
func (d divergence) Plain() string {
	author := d.author()
	d.authored = nil
	lines := strings.SplitN(print.Uncolored(d.Draw(0)), "\n", 2)
	if author != "" {
		lines = slices.Insert(lines, 1, "@@ by "+author+" @@")
	}
	return strings.Join(lines, "\n")
}

func (d divergence) isEqual() bool {
	return d.Change == keyChanged && d.From.Lease == d.To.Lease && bytes.Equal(d.From.Value, d.To.Value)
}

func (d divergence) withDiff() divergence {
	if d.Change == keyChanged && IsText(d.From.Value) && IsText(d.To.Value) {
		d.Diff = Hunks(d.From.Value, d.To.Value)
	}
	return d
}

// Draw implements print.Drawer. Only the first line begins with a letter.
func (d divergence) Draw(width int) string {
	title := print.Pad(d.Change.String(), len(keyChanged.Word)) + "  " + syntax.Quote(string(d.Key))
	if author := d.author(); author != "" {
		title += "  by " + author
	}
	if d.Change != keyChanged {
		value := syntax.Quote(string(cmp.Or(d.From, d.To).Value))
		if width > 0 {
			value = brief(value, max(0, width-print.Width(title)-len("  .")))
		}
		return title + "  " + print.Dim(value)
	}
	return strings.Join(append([]string{title}, d.changes()...), "\n")
}

// changes returns the lines that show how a key has changed.
func (d divergence) changes() (lines []string) {
	from, to := leaseText(d.From.Lease), leaseText(d.To.Lease)
	if !d.expires.IsZero() {
		to = "a TTL of " + time.Until(d.expires).Round(time.Second).String()
	}
	if from != to {
		lines = append(lines, print.Dim(fmt.Sprintf("@@ %s, then %s @@", from, to)))
	}
	if from, to := d.From.Value, d.To.Value; d.Diff == "" && !bytes.Equal(from, to) {
		sizes := fmt.Sprintf("@@ binary: %s, then %s @@", print.Size(len(from)), print.Size(len(to)))
		lines = append(lines, print.Dim(sizes))
		lines = append(lines, diffLine("-"+fromDifference(from, to)), diffLine("+"+fromDifference(to, from)))
	}
	for line := range strings.Lines(strings.TrimPrefix(d.Diff, "@@ -1 +1 @@\n")) {
		lines = append(lines, diffLine(strings.TrimSuffix(line, "\n")))
	}
	return lines
}

func leaseText(id client.LeaseID) string {
	if id == 0 {
		return "no lease"
	}
	return fmt.Sprintf("lease %d", id)
}

// fromDifference returns in hexadecimal a few bytes of a value, from the first that differs from another value.
func fromDifference(value, other []byte) string {
	const shown = 12
	at := 0
	for at < min(len(value), len(other)) && value[at] == other[at] {
		at++
	}
	return strings.TrimSpace(fmt.Sprintf("at byte %d: % x", at, value[at:min(at+shown, len(value))]))
}

// diffLine colors a line of a unified diff.
func diffLine(line string) string {
	if line[0] == '@' {
		return print.Dim(line)
	}
	moods := map[byte]print.Mood{'-': print.Bad, '+': print.Good}
	return print.State{Word: print.Visible(line), Mood: moods[line[0]]}.String()
}
