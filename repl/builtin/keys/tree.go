package keys

import (
	"context"
	"flag"
	"fmt"
	"iter"
	"math"
	"strings"

	"kv/client"
	"kv/repl/command"
	"kv/repl/keyspace"
	"kv/repl/print"
	"kv/repl/syntax"
)

var tree = &command.Command{
	Name: "tree", Args: "[PREFIX]", Help: "Show one level of keys, and count those in each folder.", Paged: true,
	More: "A folder stands for the keys that are equal up to a separator. All is read at one revision, without\n" +
		"values. In a script, each line is a key, or a folder and its number of keys, separated by a tab.",
	Example:      "tree user/",
	MoreExamples: []string{"tree -depth 2 -limit 0", "tree user: -separator :", "tree -rev 12", "tree -stale -at n2"},
	New: func(f *flag.FlagSet) command.Run {
		var r read
		r.define(f)
		limit := limitFlag(f)
		depth := uint64(1)
		command.Value(f, &depth, "depth", "show `N` levels, or all if 0 (default 1)", command.Uint)
		separator := f.String("separator", keyspace.Separator, "end the name of a folder with `TEXT` (default /)")
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			t := treeOptions{prefix: command.First(args), separator: *separator, depth: math.MaxInt32, limit: limit(env)}
			if depth > 0 {
				t.depth = int(min(depth, math.MaxInt32))
			}
			if err := r.resolve(ctx, env, client.Prefix(t.prefix)); err != nil {
				return nil, err
			}
			return t.branches(ctx, env, r), nil
		}
	},
}

// branch is a key or a folder in the answer to `tree`.
type branch struct {
	Key    print.Bytes `json:"key" head:"-"`
	Shown  string      `json:"-" head:"key"`
	Folder bool        `json:"folder" head:"-"`
	Keys   uint64      `json:"keys" print:"null" head:",omitempty"`
	Depth  int         `json:"depth" head:"-"`
}

func branchOf(e keyspace.Entry) branch {
	shown := strings.Repeat("  ", e.Depth-1) + syntax.Quote(e.Name)
	return branch{Key: print.Bytes(e.Name), Shown: shown, Folder: e.Keys > 0, Keys: e.Keys, Depth: e.Depth}
}

// AppendLine implements print.Liner.
func (b branch) AppendLine(line []byte, word print.AppendWord) []byte {
	if line = word(line, b.Key); !b.Folder {
		return line
	}
	return fmt.Appendf(line, "\t%d", b.Keys)
}

// treeOptions say which part of the tree is shown.
type treeOptions struct {
	prefix, separator string
	depth             int
	limit             int // of lines; 0 for none
}

func (t treeOptions) branches(ctx context.Context, env *command.Env, r read) iter.Seq2[branch, error] {
	return func(yield func(branch, error) bool) {
		c := r.cursor(ctx, env, client.Prefix(t.prefix))
		c.WithinGrants = true
		defer noteConfined(env, c)
		lines, covered := 0, uint64(0) // covered counts the keys that the lines stand for
		for e, err := range c.Tree(ctx, t.prefix, t.separator, t.depth) {
			if err != nil {
				yield(branch{}, explainDenied(ctx, env, err))
				return
			}
			if lines++; !yield(branchOf(e), nil) {
				return
			}
			if e.Keys == 0 || e.Depth == t.depth {
				covered += max(e.Keys, 1)
			}
			if lines == t.limit {
				noteRest(ctx, env, c, client.Prefix(t.prefix), covered)
				return
			}
		}
		if lines == 0 {
			noteSearch(env, t.prefix)
		}
	}
}
