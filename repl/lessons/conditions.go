package lessons

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"kv/internal/wait"
	"kv/repl/command"
	"kv/repl/lessons/judge"
	"kv/repl/lessons/lessonfile"
	"kv/repl/print"
)

// This file asks the nodes whether the goals of a step hold, and whether a rule of a challenge is broken.

var errNoMatch = errors.New("the answer does not match")

func (r *run) look(ctx context.Context, e judge.Look) judge.Looked {
	wait.Sleep(ctx, e.Delay)
	var found string
	holds := func(cond lessonfile.Condition) bool {
		text, ok := r.holds(ctx, cond, e)
		found = cmp.Or(found, text)
		return ok && ctx.Err() == nil
	}
	met := !slices.ContainsFunc(e.Goals, func(cond lessonfile.Condition) bool { return !holds(cond) })
	if i := slices.IndexFunc(e.Rules, holds); i >= 0 {
		return judge.Looked{Broken: &e.Rules[i]}
	}
	return judge.Looked{Met: met && ctx.Err() == nil, Found: found}
}

// holds reports whether a condition holds now, and returns what it has found. Several nodes count together only if
// the same text is found at each of them.
func (r *run) holds(ctx context.Context, cond lessonfile.Condition, look judge.Look) (found string, ok bool) {
	ask := func(ctx context.Context, node string) (string, error) { return r.ask(ctx, cond, node, look) }
	if cond.Nodes == 0 {
		found, err := ask(ctx, "")
		return found, err == nil
	}
	nodesWith := make(map[string]int)
	for _, a := range command.AskMembers(ctx, runningNodes(r.env.Playground), ask) {
		if a.Err == nil {
			nodesWith[a.Value]++
		}
		if nodesWith[a.Value] >= cond.Nodes {
			return a.Value, true
		}
	}
	return "", false
}

// ask fails unless a condition holds at a node. It returns the text of the pattern's group `found`, if there is one.
// Only the conditions of a challenge have $node, $elapsed, $first_index and $found.
func (r *run) ask(ctx context.Context, cond lessonfile.Condition, node string, look judge.Look) (string, error) {
	if r.lesson.Challenge == nil {
		_, err := r.env.Ask(ctx, cond.Once)
		return "", err
	}
	elapsed := fmt.Sprintf("%dms", time.Since(look.Since).Milliseconds()+1)
	values := strings.NewReplacer("$node", node, "$elapsed", elapsed,
		"$first_index", fmt.Sprint(r.firstIndex.Load()), "$found", patternOf(look.Found))
	pattern, err := regexp.Compile("(?m)" + values.Replace(cond.Want.Text))
	if cond.Operator != "matches" || err != nil || pattern.SubexpIndex("found") < 0 {
		_, err := r.env.Ask(ctx, values.Replace(cond.Text))
		return "", err
	}
	answer, err := r.env.Ask(ctx, values.Replace(cond.Command+" "+cond.Address))
	if err != nil {
		return "", err
	}
	var text strings.Builder
	err = (&print.Printer{Out: &text, Format: print.Plain}).Value(answer, 0)
	match := pattern.FindStringSubmatch(strings.TrimSuffix(text.String(), "\n"))
	if match == nil {
		return "", errNoMatch
	}
	return match[pattern.SubexpIndex("found")], err
}

// noteEndOfLogs sets $first_index, with which a condition can leave out the entries from before the challenge.
func (r *run) noteEndOfLogs() {
	var last uint64
	for _, name := range r.env.Playground.Names() {
		last = max(last, r.env.Playground.LastIndex(name))
	}
	r.firstIndex.Store(last + 1)
}

// patternOf returns a pattern for a text that a goal has found, or for any text if none has been found. The text may
// be a stored value, so nothing in the pattern can end a quotation.
func patternOf(found string) string {
	var pattern strings.Builder
	for _, char := range found {
		fmt.Fprintf(&pattern, `\x{%x}`, char)
	}
	return cmp.Or(pattern.String(), ".*")
}
