package main

import (
	"flag"
	"slices"
	"strings"
	"testing"
)

// TestSettingsShowFlags: each number that `kv node` takes reaches `settings`.
// A new flag needs a line in one of the lists.
func TestSettingsShowFlags(t *testing.T) {
	t.Parallel()
	values := map[string]string{ // no two are alike, and none is a default
		"heartbeat-timeout": "1.25s", "quota-bytes": "901 MiB",
		"history-age": "7m0s", "history-bytes": "31 MiB", "history-revisions": "12345",
		"max-key-bytes": "11 KiB", "max-value-bytes": "77 KiB",
		"max-requests": "5431", "max-request-bytes": "99 MiB",
		"max-conn-requests": "321", "max-conn-request-bytes": "33 MiB",
	}
	notShown := []string{"join-timeout", "stop-timeout", "max-cluster-version", "max-txn-ops"}
	args := []string{"-bootstrap"}
	flags := new(flag.FlagSet)
	new(nodeFlags).define(flags)
	flags.VisitAll(func(f *flag.Flag) {
		kind, _ := flag.UnquoteUsage(f)
		switch {
		case values[f.Name] != "":
			args = append(args, "-"+f.Name, strings.ReplaceAll(values[f.Name], " ", ""))
		case slices.Contains([]string{"N", "SIZE", "TIME"}, kind) && !slices.Contains(notShown, f.Name):
			t.Errorf("-%s is in neither list of this test", f.Name)
		}
	})
	n1 := newMember(t, "n1")
	n1.start(t, nil, append(n1.flags(), args...)...)
	n1.ready(t)
	for name, value := range values {
		waitFor(t, "-"+name+" in settings; see newClusterService in node/services.go", func() (bool, any) {
			r := call(t, "", "settings", "-addr", n1.address())
			return strings.Contains(r.out, value), r.out
		})
	}
}
