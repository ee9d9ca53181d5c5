package cluster

import (
	"fmt"
	"maps"
	"slices"

	"kv/client"
	"kv/repl/print"
	"kv/repl/syntax"
)

// judgeOtherClusters returns a warning for each cluster that `kv recover` has split from this one, and that a member
// has heard lately. It is only a warning, because the other cluster may be a harmless drill.
func (v view) judgeOtherClusters() (found []finding) {
	latest := make(map[string]client.OtherCluster)
	for _, own := range v.Own {
		for _, other := range own.Value.OtherClusters {
			if known, ok := latest[other.ClusterID]; !ok || other.Silence < known.Silence {
				latest[other.ClusterID] = other
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(latest)) {
		other := latest[id]
		// The caller has chosen these names. Quotes keep them from passing for words or lines of kv's own.
		detail := fmt.Sprintf("`kv recover` has split a second cluster, %s, from this one, and both may confirm "+
			"writes; its member %s was last heard %v ago, at %s",
			syntax.Quote(id), syntax.Quote(other.Member), print.Duration(other.Silence), print.Visible(other.Host))
		found = append(found, finding{warning, "clusters", detail, "First find out which cluster your " +
			"clients use. Then save the keys of the other one with `kv backup`, stop its members, and keep them off."})
	}
	return found
}
