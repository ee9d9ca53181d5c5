//go:build slow

package keys_test

import (
	"regexp"
	"testing"

	"kv/repl/shelltest/transcript"
)

// otherOnEtcd is all that etcd answers differently.
var otherOnEtcd = []struct {
	pattern *regexp.Regexp
	with    string
}{
	{regexp.MustCompile(`cluster (playground|etcd)`), "cluster NAME"},
	// The answer to a read has no applied index.
	{regexp.MustCompile(`"applied_index":\w+`), `"applied_index":N`},
	{regexp.MustCompile(`  APPLIED(.*\nn1  .*)  \d+(\n|  key not found)`), "$1$2"},
	// A read without values may not tell the leases.
	{regexp.MustCompile(`("value":null,"revision":\d+,"version":\d+),"lease":null`), "$1"},
	// No version has a time.
	{regexp.MustCompile(`"modified_at":("MOMENT"|null)`), `"modified_at":T`},
	{regexp.MustCompile(`(?m)  (TIME ago|not recorded|MOMENT)|MOMENT(,)$`), "$2"},
	{regexp.MustCompile(` for these keys, and reaches back to MOMENT`), ""},
	{regexp.MustCompile(`no revision is known for that time: .*|etcd does not record times, .*`), "no such time"},
	// The lease of a put with a TTL counts as granted, so a revert does not take a key from it.
	{regexp.MustCompile(`(?m)^(shop/(job  1|worker  up)  6  3)  \d$`), "$1"},
	// etcd has no `undo`, so the line for that is a revert.
	{regexp.MustCompile(`To undo[:,].*`), "To undo"},
	// The first notice may come before etcd has replayed the history.
	{regexp.MustCompile(`(?m)^progress\t\d+$`), "progress"},
	{regexp.MustCompile(`then: operation \d: an earlier operation writes the same key`), "the transaction writes a key twice"},
}

func TestTranscriptsOnEtcd(t *testing.T) {
	transcript.RunOnEtcd(t, table, func(text string) string {
		for _, other := range otherOnEtcd {
			text = other.pattern.ReplaceAllString(text, other.with)
		}
		return text
	})
}
