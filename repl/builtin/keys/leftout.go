package keys

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"kv/client"
	"kv/client/backup"
	"kv/internal/words"
	"kv/repl/command"
	"kv/repl/syntax"
)

// This file names the keys that a plan leaves out, and says why.

// leftOut returns the error that names the keys which a run has left out, and the advice for them.
func (r *planRun) leftOut(ctx context.Context, result backup.Result) (advice string, _ error) {
	var problems, ways []string
	p := r.plan
	if p.Overwritten > 0 {
		problems = append(problems, describeOverwritten(p))
		first := p.OverwrittenBy[0].KV.Key
		history := command.PasteLine(r.env.LineStart, []string{"history", first}, nil)
		ways = append(ways, "`"+history+"` shows its versions.")
	}
	if meanwhile := result.Changed - p.Overwritten; meanwhile > 0 {
		problems = append(problems, fmt.Sprintf("the %s has left out %s that other clients have changed: %s",
			r.verb, words.Count(meanwhile, "key"), someKeys(result.Named[len(p.OverwrittenBy):], meanwhile)))
		ways = append(ways, "`"+r.line("-dry-run")+"` shows how they differ.")
	}
	if result.Missing > 0 {
		problems = append(problems, describeMissing(result.Missing, result.MissingKeys))
		if p.IsRevert() {
			ways = append(ways, howToPutAgain(ctx, r.env, result.MissingKeys[0], p.Backup.Revision))
		}
	}
	if result.Denied > 0 {
		problems = append(problems, describeDenied(result.Denied, result.DeniedKeys))
		ways = append(ways, askOwner)
	}
	if r.saved != "" {
		ways = append(ways, "The source stays saved in "+r.saved+".")
	}
	return strings.Join(ways, " "), client.ErrConflict.Withf("%s", strings.Join(problems, "; "))
}

func describeMissing(count uint64, first []string) string {
	return fmt.Sprintf("%s cannot come back, because the lease has ended and the expiry is not known: %s",
		words.Count(count, "key"), someKeys(first, count))
}

func describeDenied(count uint64, first []string) string {
	return fmt.Sprintf("%s would lose the lease of another user: %s", words.Count(count, "key"), someKeys(first, count))
}

// askOwner is the advice for describeDenied.
const askOwner = "Only the owner of a lease, or an admin, can attach a key to it."

// longKey is the length at which a key is cut in a sentence, so that it fits on a row.
const longKey = 60

func describeOverwritten(p *backup.Plan) string {
	var names []string
	for _, c := range p.OverwrittenBy {
		name := syntax.Quote(brief(c.KV.Key, longKey))
		if c.LeaseEnded { // that is no conflict itself
			names = append(names, fmt.Sprintf("%s before its lease ended at revision %d", name, c.KV.ModRevision))
			continue
		}
		if c.KV.ModRevision != 0 { // that of a deletion may be compacted
			name += fmt.Sprintf(" at revision %d", c.KV.ModRevision)
		}
		if c.KV.ModifiedBy != "" {
			name += " by " + c.KV.ModifiedBy
		}
		names = append(names, name)
	}
	text := "%s cannot be taken back, because of a later write: %s"
	if p.Same > 0 && p.Changes()+p.Missing+p.Denied == 0 {
		text += "; the rest is already undone"
	}
	return fmt.Sprintf(text, words.Count(p.Overwritten, "key"), someOf(names, p.Overwritten))
}

// someKeys names the first of so many keys.
func someKeys(first []string, count uint64) string {
	var names []string
	for _, key := range slices.Sorted(slices.Values(first)) {
		names = append(names, syntax.Quote(brief(key, longKey)))
	}
	return someOf(names, count)
}

func someOf(first []string, count uint64) string {
	if others := count - uint64(len(first)); others > 0 {
		first = append(first, fmt.Sprintf("%d more", others))
	}
	return words.List(first)
}

// describeLeftOut says which keys a plan will leave out. It is "" if there are none.
func describeLeftOut(p *backup.Plan) string {
	var sentences []string
	if p.Overwritten > 0 {
		sentences = append(sentences, describeOverwritten(p)+".")
	}
	if p.Missing > 0 {
		sentences = append(sentences, describeMissing(p.Missing, p.MissingKeys)+".")
	}
	if p.Denied > 0 {
		sentences = append(sentences, describeDenied(p.Denied, p.DeniedKeys)+".")
	}
	return strings.Join(sentences, " ")
}
