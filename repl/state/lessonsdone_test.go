package state_test

import (
	"path/filepath"
	"slices"
	"testing"

	"kv/repl/command"
	"kv/repl/state"
)

// TestShared: two shells share a file, and neither loses the names of the other.
func TestShared(t *testing.T) {
	file := filepath.Join(t.TempDir(), "lessons")
	var one, other, nextDay state.LessonsDone
	for _, d := range []*state.LessonsDone{&one, &other, &nextDay} {
		d.KeepIn(new(command.Host), file)
	}
	for i, name := range []string{"race", "lock", "race", "election"} {
		if err := []*state.LessonsDone{&one, &other}[i%2].Add(name); err != nil {
			t.Fatal(err)
		}
	}
	for _, d := range []*state.LessonsDone{&one, &other, &nextDay} {
		if got := d.Names(); !slices.Equal(got, []string{"election", "lock", "race"}) {
			t.Errorf("done: %q", got)
		}
	}
}

// TestNoFile: a name that cannot be stored counts until the shell ends.
func TestNoFile(t *testing.T) {
	var d state.LessonsDone
	d.KeepIn(new(command.Host), t.TempDir())
	if err := d.Add("race"); err == nil || !slices.Equal(d.Names(), []string{"race"}) {
		t.Errorf("done: %q, error: %v", d.Names(), err)
	}
}
