//go:build slow

package page_test

import (
	"strings"
	"testing"

	"kv/repl/command"
	"kv/repl/lessons/fresh"
	"kv/repl/print"
	"kv/repl/script"
)

// replaceCluster gives a session a new cluster. It calls meanwhile when the new nodes run, and the session's client
// still expects the old ones.
func replaceCluster(t *testing.T, s *script.Session, meanwhile func()) {
	t.Helper()
	err := fresh.Replace(t.Context(), new(*s.Env), func() error {
		defer meanwhile()
		return s.Env.Playground.Reset(t.Context(), 1)
	})
	if err != nil {
		t.Fatal(err)
	}
}

// A click during `learn again` runs on the new cluster, unless the person cancels it before.
func TestLineWaitsForNewCluster(t *testing.T) {
	s := temporary(t, 1, patient)
	v := visit(t, s)
	v.run("put old 1")
	var kept job
	replaceCluster(t, s, func() {
		kept = v.start("put kept 1; log n1")
		canceled := v.start("put canceled 1")
		canceled.signal("cancel")
		if a := canceled.finish(); a.Code != print.ExitFailed || !strings.Contains(a.Output, command.Unchanged) {
			t.Errorf("the canceled line gets %+v", a)
		}
	})
	if a := kept.finish(); a.Code != print.ExitOK {
		t.Errorf("the line that has waited gets %+v", a)
	}
	for key, want := range map[string]int{"kept": print.ExitOK, "canceled": print.ExitNotFound} {
		if a := v.run("get " + key); a.Code != want {
			t.Errorf("get %s: %+v", key, a)
		}
	}
}

// A line that has begun before, or that was typed in the terminal, cannot wait. Its error names the cause.
func TestCommandMeetsNewCluster(t *testing.T) {
	s := temporary(t, 1, patient)
	visit(t, s).run("put old 1")
	replaceCluster(t, s, func() {
		for _, line := range []string{"log n1 1 2", "get old -stale -at n1", "put k 1"} {
			var out strings.Builder
			code := s.Env.Serve(t.Context(),
				command.Guest{Out: &out, Columns: 200, Audience: command.OnPage, Person: command.Nobody{}}, line)
			isExplained := strings.Contains(out.String(), "the playground got a new cluster while this command ran")
			if code == print.ExitOK || !isExplained || rawError.MatchString(out.String()) {
				t.Errorf("%s: exit code %d\n%s", line, code, &out)
			}
		}
	})
}
