//go:build slow

package kvtest_test

import (
	"strings"
	"sync"
	"testing"

	"kv/node/playground"
	"kv/repl/kvtest"
)

func TestLoadLasts(t *testing.T) {
	t.Parallel()
	cluster := kvtest.StartWith(t, playground.Config{Nodes: 1})
	cluster.Run("put a 1")
	cluster.Run("expect check fails")         // results last only with a load
	for _, keys := range []string{"2", "1"} { // the second load replaces the first one and its results
		cluster.Run("load 100 -mix put -clients 1 -keys " + keys)
		cluster.Run(`expect check -o jsonl contains '"keys":` + keys + `' within 1m`)
		cluster.Run("watch load/ -count 2")
	}
	cluster.Run("expect check -reset fails")
	cluster.Run("load; load stop")
	report := cluster.Run("check -reset -o jsonl")
	if !strings.Contains(report, `"keys":1`) {
		t.Errorf("the results are not those of the second load: %s", report)
	}
	cluster.Run("expect load fails; load 100") // the end of the test stops this one
}

func TestVariablesLast(t *testing.T) {
	t.Parallel()
	cluster := kvtest.StartWith(t, playground.Config{Nodes: 1})
	cluster.Run("set a old; set b old")
	var slow sync.WaitGroup
	slow.Go(func() { cluster.Run("set a new; put began yes; expect get go == yes within 1m") })
	cluster.Run("expect get began == yes within 1m; set b new")
	cluster.Run("put go yes")
	slow.Wait()
	got := cluster.Run("echo $a $b")
	if got != "new new" {
		t.Errorf("after two concurrent calls, a and b are %s", got)
	}
}

func TestAnswerStaysAnAnswer(t *testing.T) {
	t.Parallel()
	cluster := kvtest.StartWith(t, playground.Config{Nodes: 1})
	cluster.Run("put b 1; put src 'x; delete b'; put flag -- -prev; set v = get src; set f = get flag")
	cluster.Run(`expect txn "put a $v" fails with usage; expect put a 1 $f fails with usage; expect get b == 1`)
}
