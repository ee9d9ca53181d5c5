package script

import (
	"strings"
	"testing"

	"kv/repl/command"
)

// TestTableFor: commands that do not work on a cluster are hidden, but still found, so that their error can say why.
func TestTableFor(t *testing.T) {
	t.Parallel()
	table := command.Table{
		{Title: "Cluster", Commands: []*command.Command{{Name: "members"}, {Name: "settings", NotOnEtcd: "no"}}},
		{Title: "Users", Commands: []*command.Command{{Name: "token", NotOnEtcd: "no"}}},
	}
	s := &Session{Env: new(command.Env)}
	for want, a := range map[string]audience{
		"members settings token": {},
		"members settings":       {open: true},
		"members":                {etcd: true},
	} {
		shown := s.tableFor(a, table)
		if got := strings.Join(shown.Complete(t.Context(), s.Env, nil, "", nil), " "); got != want {
			t.Errorf("%+v offers %q, want %q", a, got, want)
		}
		if _, _, err := shown.Find([]string{"token"}); err != nil {
			t.Errorf("%+v: %v", a, err)
		}
	}
}
