package keys

import (
	"context"
	"errors"
	"flag"
	"fmt"

	"kv/client"
	"kv/internal/words"
	"kv/repl/command"
	"kv/repl/keyspace"
	"kv/repl/print"
	"kv/repl/syntax"
)

// folderHistory is `history PREFIX -prefix`.
type folderHistory struct {
	since when
	by    string
}

func (h *folderHistory) define(f *flag.FlagSet) {
	command.Value(f, &h.since, "since", "with -prefix, show the changes since `TIME`, such as 1h or 10:30", parseSince)
	f.StringVar(&h.by, "by", "", "with -prefix, show only the changes of `USER`")
}

// read returns the changes of a prefix, in at most limit revisions unless that is 0.
func (h folderHistory) read(ctx context.Context, env *command.Env, prefix string, limit int) (any, error) {
	after, err := h.since.resolve(ctx, env, client.Prefix(prefix))
	if err != nil && !errors.Is(err, client.ErrCompacted) { // a time before the history stands for all that is kept
		return nil, err
	}
	options := []client.ReadOption{client.After(after), client.By(h.by), client.Limit(limit)}
	if env.Screen {
		options = append(options, client.KeysOnly())
	}
	found, err := env.Client.RangeHistory(ctx, client.Prefix(prefix), options...)
	if err != nil {
		return nil, explainAuthor(explainDenied(ctx, env, err))
	}
	return folderChanges(func(yield func(change, error) bool) {
		for c, err := range found.All() {
			if !yield(changeOf(c), err) || err != nil {
				return
			}
		}
		switch {
		case found.More():
			noteMore(env, "revisions")
		case found.Compacted != 0:
			env.Note("Older changes are gone: the history of this prefix begins after revision %d.", found.Compacted)
		}
	}), nil
}

// offerFolder adds to the error about a key without versions the line that shows the changes below it, if there are
// any.
func offerFolder(ctx context.Context, env *command.Env, key string, err error) error {
	ctx, cancel := context.WithTimeout(ctx, countWait)
	defer cancel()
	prefix := key
	if endsInName(key) {
		prefix += keyspace.Separator
	}
	if prefix != key { // a name without a separator may well be a key that does not exist
		found, failure := env.Client.RangeHistory(ctx, client.Prefix(prefix), client.Limit(1), client.KeysOnly())
		if failure != nil {
			return err
		}
		isEmpty := true
		for range found.All() {
			isEmpty = false
			break
		}
		if isEmpty {
			return err
		}
	}
	line := command.PasteLine(env.LineStart, []string{"history", prefix}, []string{"-prefix"})
	return command.NotFound("%v; for the keys that begin with %s, write `%s`", err, syntax.Quote(prefix), line)
}

// folderChanges is the answer of `history -prefix`: the changes of the newest revision come first.
type folderChanges func(yield func(change, error) bool)

// revisionRow is a revision in a table.
type revisionRow struct {
	Rev    uint64
	When   string
	Who    string `head:",omitempty"`
	Change string
}

// View returns the answer for a person, which has one row for each revision.
func (all folderChanges) View() any {
	return print.List[revisionRow](func(yield func(revisionRow, error) bool) {
		var r revisionTally
		for c, err := range all {
			if r.first.Revision != 0 && c.Revision != r.first.Revision {
				if !yield(r.row(), nil) {
					return
				}
				r = revisionTally{}
			}
			if err != nil {
				yield(revisionRow{}, err)
				return
			}
			r.add(c)
		}
		if r.first.Revision != 0 {
			yield(r.row(), nil)
		}
	})
}

// revisionTally counts the changes of one revision.
type revisionTally struct {
	first         change
	puts, deletes int
}

func (r *revisionTally) add(c change) {
	if r.first.Revision == 0 {
		r.first = c
	}
	if c.Type == typeDelete {
		r.deletes++
	} else {
		r.puts++
	}
}

func (r revisionTally) row() revisionRow {
	var text string
	switch {
	case r.puts+r.deletes == 1:
		text = r.first.Type.Word + " " + syntax.Quote(string(r.first.Key))
	case r.puts == 0:
		text = "deleted " + words.Count(r.deletes, "key")
	case r.deletes == 0:
		text = "put " + words.Count(r.puts, "key")
	default:
		text = fmt.Sprintf("put %s, deleted %d", words.Count(r.puts, "key"), r.deletes)
	}
	return revisionRow{r.first.Revision, r.first.exact(), r.first.By, text}
}
