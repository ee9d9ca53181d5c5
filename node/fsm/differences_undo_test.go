package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// Users write one key at random, with values that recur. Then a caller undoes Ann's writes, and does so again.
func TestSecondUndoChangesNothing(t *testing.T) {
	t.Parallel()
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	authors, values := []string{"ann", "bob", "admin"}, []string{"", "a", "b", "c"}
	for range 20_000 {
		var changes []Change
		var present *Item
		var story string
		write := func(author, value string) { // "" deletes the key
			it := &Item{ModRevision: uint64(len(changes)) + 2, Value: []byte(value), Version: uint64(len(value))}
			it.stamp = newStamp(0, facts{author: author})
			changes, present = append(changes, Change{it, present}), it.existing()
			story += fmt.Sprintf("%s writes %q; ", author, value)
		}
		write("bob", "a")
		changes = changes[:0]
		write("ann", "b")
		for range random.IntN(8) {
			write(authors[random.IntN(len(authors))], values[random.IntN(len(values))])
		}
		caller := authors[random.IntN(len(authors))]
		isAnns := func(it *Item) bool { return it.Author() == "ann" }
		undo := func() (hasWritten bool) {
			d := undoing{Undoer{Author: caller}, nil, isAnns, changes}.difference()
			before, now := valueOrNothing(d.Before), valueOrNothing(present)
			if d.Overwritten || before == now {
				return false
			}
			isAnnsValue := func(c Change) bool { return isAnns(c.Item) && string(c.Item.Value) == now }
			if !slices.ContainsFunc(changes, isAnnsValue) {
				t.Fatalf("%s%s replaces a value that Ann has not written", story, caller)
			}
			write(caller, before)
			return true
		}
		undo()
		if undo() {
			t.Fatalf("%sthe last write is that of a second undo", story)
		}
	}
}

func valueOrNothing(it *Item) string {
	if it == nil {
		return ""
	}
	return string(it.Value)
}
