//go:build slow

package advice

import (
	"flag"
	"strings"
	"testing"

	"kv/client"
	"kv/repl/print"
)

func TestStaleIsNotAdvisedTwice(t *testing.T) {
	t.Parallel()
	for _, stale := range []bool{false, true} {
		f := flag.NewFlagSet("get", flag.ContinueOnError)
		f.Bool("stale", stale, "")
		got := print.Describe(adviseStale(f, client.ErrNoLeader))
		if strings.Contains(got.Advice, "-stale") == stale || got.ExitCode != print.ExitNoQuorum {
			t.Errorf("-stale=%t: %+v", stale, got)
		}
	}
}
