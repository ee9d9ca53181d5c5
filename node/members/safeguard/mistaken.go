package safeguard

import (
	"fmt"

	"kv/node/members"
	"kv/proto/kverr"
)

// CheckMistaken returns ErrClusterMismatch if the member has probably lost its data and was then started with -bootstrap.
// Its old cluster still calls it, and that cluster's clients must not learn from it that their keys do not exist.
//
// A cluster that has both keys and further members is in use, and one forgotten node of its predecessor must not stop it.
func CheckMistaken(r *members.Replica) error {
	other, caller, _ := r.Consensus.WantedBy()
	if other == "" || len(r.Consensus.Servers()) > 1 && r.Machine.Stats().Keys > 0 {
		return nil
	}
	callers := "its members"
	if caller != "" {
		callers += fmt.Sprintf(", such as %q", caller)
	}
	return kverr.ErrClusterMismatch.Withf("node %q serves no keys, because the members of another cluster, %s, take it for one of theirs: "+
		"if it has lost its data, remove it from that cluster, and start it with -join and a new data directory; "+
		"if that cluster is no longer in use, stop %s, and the refusal ends a minute after the last call",
		r.Self.GetName(), other, callers).
		WithAdvice("Use the address of another member. `kv health` at this node says what to do.")
}
