package keys

import (
	"fmt"
	"strings"

	"kv/client"
	"kv/client/backup"
	"kv/internal/words"
	"kv/repl/command"
)

// footprint is the keys that a plan writes: one range, or the two ranges of a move.
type footprint interface {
	// ranges returns the ranges in the order in which reverts must take the plan back.
	ranges() []client.Range
	// howFar says how much of a plan is done.
	howFar(p *backup.Plan, done backup.Result) string
	// losesKeys reports whether a plan replaces or deletes a key.
	losesKeys(p *backup.Plan) bool
	// outgrown says how to go back to a revision after a plan that is too large for the history. It is "" if a revert
	// of each range is still the best way.
	outgrown(env *command.Env, revision uint64) string
}

// oneRange is the footprint of a plan that leaves its source as it is.
type oneRange client.Range

func (r oneRange) ranges() []client.Range { return []client.Range{client.Range(r)} }

func (oneRange) howFar(p *backup.Plan, done backup.Result) string {
	var counts []string
	if p.Put > 0 {
		counts = append(counts, fmt.Sprintf("%d of %s put", done.Put, words.Count(p.Put, "key")))
	}
	if p.Delete > 0 {
		counts = append(counts, fmt.Sprintf("%d of %s deleted", done.Delete, words.Count(p.Delete, "key")))
	}
	return strings.Join(counts, ", ")
}

func (oneRange) losesKeys(p *backup.Plan) bool { return p.Changes() > p.Added }

func (oneRange) outgrown(*command.Env, uint64) string { return "" }

// moved is the footprint of a move.
type moved struct{ from, to client.Range }

// ranges brings the source back before it drops the target.
func (m moved) ranges() []client.Range { return []client.Range{m.from, m.to} }

func (moved) howFar(p *backup.Plan, done backup.Result) string {
	return fmt.Sprintf("%d of %s moved", done.Put+done.Delete, words.Count(p.Changes(), "key"))
}

func (moved) losesKeys(*backup.Plan) bool { return true }

// outgrown saves the old keys of the target first, because the revert of the source may push them out of the history.
func (m moved) outgrown(env *command.Env, revision uint64) string {
	rev := fmt.Sprint(revision)
	lines := []string{
		command.PasteLine(env.LineStart, []string{"backup", "old.kv", m.to.From}, []string{"-rev", rev}),
		command.PasteLine(env.LineStart, []string{"revert", m.from.From, rev},
			append([]string{"-prefix"}, flagIf(endsInName(m.from.From), asIs)...)),
		fileLine(env, "restore", "old.kv", "", nil),
	}
	return "To undo, until the history is compacted: `" + strings.Join(lines, "`, then `") + "`. " +
		"That also undoes all later writes under these prefixes."
}
