//go:build slow

package cluster

import (
	"strings"
	"testing"

	"kv/client"
	"kv/repl/command"
)

// In an open cluster, any caller can claim to be a second cluster, with any names.
func TestNamesOfOtherClusterStayInOneLine(t *testing.T) {
	t.Parallel()
	other := client.OtherCluster{ClusterID: "c\x1b[2J", Member: "n1\nok  writes", Host: "127.0.0.1"}
	var v view
	v.Own = []command.Answer[client.Status]{{Value: client.Status{OtherClusters: []client.OtherCluster{other}}}}
	found := v.judgeOtherClusters()
	if len(found) != 1 {
		t.Fatalf("the findings are %v", found)
	}
	if got := found[0].Detail; strings.ContainsAny(got, "\n\x1b") || !strings.Contains(got, `"n1\nok  writes"`) {
		t.Errorf("the warning is %q", got)
	}
}
