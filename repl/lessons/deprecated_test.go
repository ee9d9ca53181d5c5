package lessons

import (
	"slices"
	"strings"
	"testing"
)

func TestOldNames(t *testing.T) {
	t.Parallel()
	old := "election split-vote no-quorum minority repair stale power-cut once race watch lease slow hand-over members snapshot"
	for name := range strings.FieldsSeq(old) {
		_, args, err := learn.Parse([]string{name}, nil)
		if err != nil || !slices.ContainsFunc(all(), func(l *lesson) bool { return l.Name == args[0] }) {
			t.Errorf("learn %s is learn %q: %v", name, args, err)
		}
	}
	if _, args, err := learn.Parse([]string{"-f", "mine.kv"}, nil); err != nil || !slices.Equal(args, []string{"mine.kv"}) {
		t.Errorf("learn -f mine.kv is learn %q: %v", args, err)
	}
	if _, _, err := learn.Parse([]string{"-f", "mine.lesson"}, nil); err == nil {
		t.Error("a file of the old format is accepted")
	}
}
