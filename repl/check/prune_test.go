package check

import (
	"strconv"
	"testing"

	"kv/client"
	"kv/node/nodetest/testsched"
)

func TestHistoryForgetsKeysAndSaysSo(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	h := NewHistory(0)
	put := func(key string, revision uint64) {
		h.Begin(Operation{Kind: Put, Key: key}).Put(client.PutResult{Revision: revision}, nil)
	}
	get := func(key string, revision uint64) Report {
		h.Begin(Operation{Kind: Get, Key: key}).Get(client.GetResult{KV: &client.KeyValue{ModRevision: revision}}, nil)
		return h.Check()
	}
	h.Own("owned")
	put("owned", 1)
	put("old", 2)
	put("old", 3)
	const last = 2*MaxKeys + 100
	for revision := 4; revision <= last; revision++ {
		put(strconv.Itoa(revision), uint64(revision))
	}
	if len(h.keys) > MaxKeys+defaultInterval {
		t.Errorf("the history has %d keys", len(h.keys))
	}
	if r := get(strconv.Itoa(last), last); !r.Linearizable || r.Unchecked != 0 || r.Operations != last+1 {
		t.Errorf("after a read of a new key: %d of %d unchecked; %s", r.Unchecked, r.Operations, r.Reason)
	}
	if r := get("old", 2); r.Unchecked != 1 {
		t.Errorf("after an outdated read of a forgotten key, %d operations are unchecked", r.Unchecked)
	}
	if r := get("owned", last+1); r.Linearizable {
		t.Error("an owned key was forgotten")
	}
}

func TestChangedElsewhereVisitsOnlyOwnedKeys(t *testing.T) {
	t.Parallel()
	h := NewHistory(0)
	h.Own("a")
	h.Own("b")
	h.Begin(Operation{Kind: Put, Key: "c"})
	h.ChangedElsewhere(client.Prefix("a"))
	if len(h.owned) != 1 || !h.keys["a"].open || h.keys["b"].open || !h.keys["c"].open {
		t.Errorf("%d keys are owned, want only b", len(h.owned))
	}
}
