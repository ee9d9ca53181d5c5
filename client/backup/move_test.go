package backup

import (
	"testing"

	"kv/client"
)

// TestActions: a plan has read the source "a" at revision 5, and a target at revision 3.
func TestActions(t *testing.T) {
	t.Parallel()
	key := func(value string, revision uint64) *client.KeyValue {
		return &client.KeyValue{Key: "k", Value: []byte(value), ModRevision: revision, Lease: 1}
	}
	a, old := key("a", 5), key("old", 3)
	for name, c := range map[string]struct {
		planned, source, target *client.KeyValue // the target of the plan, and both keys now
		move, copy              action
	}{
		"nothing has changed":              {old, a, old, put, put},
		"the source has changed":           {old, key("b", 6), old, put, put},
		"the target has changed":           {old, a, key("x", 6), leaveBoth, leaveBoth},
		"the target was deleted":           {old, a, nil, leaveBoth, leaveBoth},
		"the target was created":           {nil, a, key("x", 6), leaveBoth, leaveBoth},
		"the target has become equal":      {old, a, key("a", 6), deleteSource, countDone},
		"both have got the same new value": {old, key("b", 6), key("b", 7), deleteSource, countDone},
		"the target has the planned value": {old, key("b", 7), key("a", 6), leaveBoth, countDone},
		"an earlier attempt has moved it":  {old, nil, key("a", 6), countDone, countDone},
		"the source is gone":               {old, nil, old, forget, forget},
		"and the target has changed":       {old, nil, key("x", 6), leaveBoth, leaveBoth},
		"an equal source has changed":      {key("a", 3), key("b", 6), key("a", 3), leaveBoth, 0},
		"an equal source is gone":          {key("a", 3), nil, key("x", 6), countDone, 0},
	} {
		for move, want := range map[bool]action{true: c.move, false: c.copy} {
			tr := &transfer{Transfer: Transfer{From: "k", To: "t", Move: move}}
			d := tr.changeOf(*a, c.planned).Difference
			if got := tr.actionFor(d, c.source, c.target); d.Kind != Same && got != want { // a plan has no Same
				t.Errorf("%s, move=%t: action %d, want %d", name, move, got, want)
			}
		}
	}
}
