package keys

import (
	"context"
	"flag"
	"fmt"
	"iter"
	"strings"
	"unicode/utf8"

	"github.com/mattn/go-runewidth"

	"kv/client"
	"kv/repl/command"
	"kv/repl/keyspace"

	"kv/internal/words"
	"kv/repl/print"
	"kv/repl/syntax"
)

var find = &command.Command{
	Name: "find", Args: "[PATTERN]", Help: "Search for keys by their name or value.", Paged: true,
	More: "In PATTERN, * stands for any text, also with slashes, ? for one character, and [a-c] for one of a\n" +
		"set. Such a pattern must match the whole key; one without wildcards may stand anywhere in it. Only\n" +
		"the keys that begin with the text before the first wildcard are read, all at one revision. In a\n" +
		"script, each line is a key; with -value, a tab and the value follow.",
	Example: "find 'user/*/email'",
	MoreExamples: []string{
		`find 'user/*' -value '"active":false'`, `find -regex '^user/\d+$' -limit 10`, "find email -rev 12", "find email -stale -at n2",
	},
	New: func(f *flag.FlagSet) command.Run {
		var r read
		r.define(f)
		limit := limitFlag(f)
		value := f.String("value", "", "find only keys whose value contains `TEXT`")
		regex := f.Bool("regex", false, "read PATTERN and TEXT as regular expressions (RE2)")
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			s := search{inValues: command.Given(f, "value"), limit: limit(env), countsRest: !command.Given(f, "limit")}
			if len(args) == 0 && !s.inValues {
				return nil, command.Misuse("PATTERN or -value is missing")
			}
			if err := s.compile(command.First(args), *value, *regex); err != nil {
				return nil, err
			}
			if err := r.resolve(ctx, env, client.Prefix(s.key.Prefix)); err != nil {
				return nil, err
			}
			return s.matches(ctx, env, r), nil
		}
	},
}

// search is what `find` looks for.
type search struct {
	key, value keyspace.Pattern
	inValues   bool
	compact    string // the text of -value without the spaces that a terminal adds to JSON; "" if it has none
	hasSet     bool   // PATTERN has a bracket, which the person may not have meant as a wildcard
	limit      int    // 0 for none
	countsRest bool   // the search goes on after the limit, to say how many keys are left out
}

func (s *search) compile(key, value string, regex bool) (err error) {
	if !regex {
		s.value = keyspace.Text(value)
		if strings.Contains(value, `": `) {
			s.compact = strings.ReplaceAll(value, `": `, `":`)
		}
		s.hasSet = strings.Contains(strings.ReplaceAll(key, `\[`, ""), "[")
		s.key, err = argument("PATTERN", key, keyspace.Glob)
		return err
	}
	if s.key, err = argument("PATTERN", key, keyspace.Regexp); err != nil {
		return err
	}
	s.value, err = argument("-value", value, keyspace.Regexp)
	return err
}

// match returns the answer for a key, and whether it matches.
func (s search) match(kv *client.KeyValue) (hit, bool) {
	if s.key.Index(kv.Key) < 0 {
		return hit{}, false
	}
	h := hit{pair: *pairOf(kv)}
	if !s.inValues {
		h.Value = nil
		return h, true
	}
	h.at = s.value.Index(string(kv.Value))
	return h, h.at >= 0
}

// matches yields the keys as they are found.
func (s search) matches(ctx context.Context, env *command.Env, r read) iter.Seq2[hit, error] {
	return func(yield func(hit, error) bool) {
		c := r.cursor(ctx, env, client.Prefix(s.key.Prefix))
		c.KeysOnly, c.WithinGrants = !s.inValues, true
		defer noteConfined(env, c)
		defer env.Progress("")
		searched, matched, shown := 0, 0, 0
		for !c.Done() {
			page, err := c.Next(ctx, keyspace.PageKeys)
			if err != nil {
				env.Progress("")
				yield(hit{}, explainDenied(ctx, env, err))
				return
			}
			leaseUnknown := c.KeysOnly && hidesLeases(ctx, env)
			for i := range page {
				h, ok := s.match(&page[i])
				h.leaseUnknown = leaseUnknown
				if !ok {
					continue
				}
				if matched++; s.limit > 0 && matched > s.limit {
					continue
				}
				env.Progress("")
				if shown++; !yield(h, nil) {
					return
				}
			}
			searched += len(page)
			if s.limit > 0 && shown == s.limit && !s.countsRest && !c.Done() {
				if env.Screen {
					env.Note("The search has stopped at the limit. `-limit 0` shows all.")
				}
				return
			}
			env.Progress(fmt.Sprintf("%s searched, %d found", words.Count(searched, "key"), matched))
		}
		switch {
		case !env.Screen:
		case matched == 0:
			env.Note("Nothing matches; searched %s.", words.Count(searched, "key"))
			if s.hasSet {
				env.Note(`[ is a wildcard, as in [a-c]. For the bracket itself, write \[ in single quotes.`)
			}
			if s.compact != "" {
				env.Note("Values are searched as they are stored, not as `get` lays them out. Try -value %s.",
					command.PasteWord(s.compact))
			}
		default:
			noteLeftOut(env, uint64(matched-shown))
		}
	}
}

// hit is a key that `find` has found. It has a value only if that was searched.
type hit struct {
	pair
	at int // where the match begins in the value
}

const (
	// excerptBefore is how many bytes of a value a person sees before the match.
	excerptBefore = 12
	// The least and the greatest width of an excerpt.
	excerptLeast, excerptMost = 32, 100
)

// Draw implements print.Drawer: the whole key, and the value around the match. A table would wait for its rows.
func (h hit) Draw(width int) string {
	text := syntax.Quote(string(h.Key))
	if h.Value == nil {
		return text
	}
	room := width - print.Width(text) - 2
	switch {
	case width == 0:
		room = excerptMost
	case room < excerptLeast:
		text, room = text+"\n", width-2
	}
	return text + "  " + print.Dim(runewidth.Truncate(h.excerpt(), min(room, excerptMost), "…"))
}

// excerpt returns the value from shortly before the match, as one line that may be too long.
func (h hit) excerpt() string {
	from := max(h.at-excerptBefore, 0)
	for from < h.at && !utf8.RuneStart(h.Value[from]) {
		from++
	}
	to := min(from+utf8.UTFMax*excerptMost, len(h.Value))
	text := print.Visible(strings.Join(strings.Fields(string(h.Value[from:to])), " "))
	if from > 0 {
		text = "…" + text
	}
	if to < len(h.Value) {
		text += "…"
	}
	return text
}
