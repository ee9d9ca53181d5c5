//go:build slow

package repl

import (
	"strings"
	"testing"

	"kv/node/playground"
)

func TestReportOnScreenHasLastFaults(t *testing.T) {
	actions := make([]playground.Action, 40)
	actions[39].Text = "kill n2"
	var brief, whole strings.Builder
	reportFaults(&brief, actions, true)
	reportFaults(&whole, actions, false)
	if strings.Count(brief.String(), "\n") != 1+faultsOnScreen || !strings.HasSuffix(brief.String(), "kill n2\n") {
		t.Errorf("on a terminal:\n%s", &brief)
	}
	if strings.Count(whole.String(), "\n") != 1+len(actions) {
		t.Errorf("in a file:\n%s", &whole)
	}
}
