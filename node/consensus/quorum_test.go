package consensus

import (
	"context"
	"slices"
	"testing"
	"time"
)

// A round asks no more voters than it needs, unless one refuses. A former voter is not asked, however quick it was.
func TestQuickestAreAskedFirst(t *testing.T) {
	t.Parallel()
	q := quickest{voters: []Server{{ID: "removed"}, {ID: "n4"}}}
	voters := q.first([]Server{{ID: "n2"}, {ID: "n3"}, {ID: "n4"}, {ID: "n5"}})
	for refusing, want := range map[string][]string{"": {"n4", "n2"}, "n4": {"n4", "n2", "n3", "n5"}} {
		var asked []string
		ctx, cancel := context.WithCancel(t.Context())
		spawn := func(do func(context.Context)) { do(ctx) }
		acks := acknowledged(ctx, cancel, spawn, voters, 2, time.Hour, func(s Server) bool {
			asked = append(asked, s.ID)
			return s.ID != refusing
		})
		if len(acks) != 2 || !slices.Equal(asked, want) {
			t.Errorf("%q refuses: asked %v, want %v; %v acknowledged", refusing, asked, want, acks)
		}
	}
}
