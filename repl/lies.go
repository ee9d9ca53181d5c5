package repl

import (
	"fmt"
	"slices"
	"strings"

	"github.com/fatih/color"

	"kv/internal/words"
	"kv/node/playground"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
)

// lieWarning returns the beginning of the prompt in a playground: which nodes lie, and what damage lies have done, as
// in "[n2 lies, commit lost] ". It is empty if there is neither. p may be nil.
func lieWarning(p *playground.Cluster) string {
	if p == nil || len(p.Lies()) == 0 {
		return ""
	}
	var liars, parts []string
	for _, f := range p.Faults() {
		if f.Kind == fault.Lie && !slices.Contains(liars, f.Node) {
			liars = append(liars, f.Node)
		}
	}
	switch {
	case len(liars) == 1:
		parts = append(parts, liars[0]+" lies")
	case len(liars) > 1:
		parts = append(parts, words.List(liars)+" lie")
	}
	if damage := worstDamage(p); damage != "" {
		parts = append(parts, damage)
	}
	if len(parts) == 0 {
		return ""
	}
	return color.RedString("[%s]", strings.Join(parts, ", ")) + " "
}

// worstDamage names one damage only, because a prompt is short. `why` tells the rest.
func worstDamage(p *playground.Cluster) string {
	worst := ""
	for _, e := range p.Damage() {
		switch e.Kind {
		case kvv1.Event_KIND_COMMITTED_LOST:
			return "commit lost"
		case kvv1.Event_KIND_TWO_LEADERS:
			worst = fmt.Sprint("2 leaders in t", e.Term)
		}
	}
	for _, n := range p.Nodes() {
		if worst == "" && n.State == playground.Diverged {
			worst = n.Name + " diverged"
		}
	}
	return worst
}
