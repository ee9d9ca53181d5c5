package keys

import (
	"encoding/json"
	"fmt"

	"kv/client"
	"kv/repl/print"
)

// This file adds the fields of release e01555d to JSON and CSV; package print explains DeprecatedFields. The types
// whose names begin with old wrap an answer with what only those fields need.

const (
	keyFields   = "key value create_revision? mod_revision=revision version lease"
	writeFields = " revision leader took_ms"
)

func (e event) DeprecatedFields() (string, map[string]any) {
	return "type " + keyFields + " prev=previous", nil
}

// oldCount is a number in JSON, and an object in JSON Lines and CSV.
type oldCount struct{ keys, revision uint64 }

func (c oldCount) Plain() string                { return fmt.Sprint(c.keys) }
func (c oldCount) Draw(int) string              { return c.Plain() }
func (c oldCount) MarshalJSON() ([]byte, error) { return json.Marshal(c.keys) }

func (c oldCount) DeprecatedFields() (string, map[string]any) {
	return "count revision", map[string]any{"count": c.keys, "revision": c.revision}
}

// prevField is there with -prev, so that null means that the key did not exist.
func prevField(asked bool) string {
	if asked {
		return " prev=previous"
	}
	return ""
}

func (d deleted) DeprecatedFields() (string, map[string]any) {
	return "deleted" + prevField(d.prev) + writeFields, nil
}

type oldRevert struct {
	written
	now *client.KeyValue
}

func (r oldRevert) DeprecatedFields() (string, map[string]any) {
	if r.now == nil {
		return "there" + writeFields, map[string]any{"there": false}
	}
	return "there version" + writeFields, map[string]any{"there": true, "version": r.now.Version}
}

type oldCompact struct {
	written
	oldest uint64
}

func (c oldCompact) DeprecatedFields() (string, map[string]any) {
	return "oldest_revision" + writeFields, map[string]any{"oldest_revision": c.oldest}
}

func (lease) DeprecatedFields() (string, map[string]any) {
	return "lease ttl_ms remaining_ms key_count=keys", nil
}

type oldRenewed struct {
	renewed
	leader string
}

func (r oldRenewed) DeprecatedFields() (string, map[string]any) {
	return "lease ttl_ms leader? took_ms", map[string]any{"leader": r.leader}
}

func (outcome) DeprecatedFields() (string, map[string]any) {
	return "succeeded revision results leader", nil
}

// oldResult is an operation of a transaction with what the cluster answered.
type oldResult struct {
	op     client.Op
	answer client.OpResult
}

func (r result) DeprecatedFields() (string, map[string]any) {
	op, answer := r.old.op, r.old.answer
	values := map[string]any{"key": print.Bytes(op.Key), "from": print.Bytes(nil), "to": print.Bytes(nil)}
	if op.Range != nil {
		values["key"], values["from"], values["to"] = print.Bytes(nil), print.Bytes(op.Range.From), print.Bytes(op.Range.To)
	}
	var names string
	switch op.Kind {
	case client.KindPut:
		values["op"], names = "put", "lease prev=previous"
	case client.KindDelete:
		values["op"], names = "delete", "deleted prev=previous"
	case client.KindGet:
		values["op"] = "get"
	case client.KindList:
		values["op"], names = "list", "count more keys=found"
		values["count"], values["more"] = max(answer.Count, uint64(len(answer.KVs))), answer.More
	}
	return "op key? from? to? " + names, values
}

type oldBackup struct {
	savedKeys
	bytes   byteCount
	staleAt string
}

// byteCount counts what is written to it.
type byteCount uint64

func (n *byteCount) Write(data []byte) (int, error) {
	*n += byteCount(len(data))
	return len(data), nil
}

func (b oldBackup) DeprecatedFields() (string, map[string]any) {
	return "file keys left_out=skipped bytes stale_at? revision took_ms", map[string]any{"bytes": b.bytes, "stale_at": b.staleAt}
}

// A restore that others interfered with has an error and no answer, so none of its keys changed meanwhile.
func (restored) DeprecatedFields() (string, map[string]any) {
	return "put deleted same=unchanged left_alone=skipped changed_meanwhile" + writeFields, map[string]any{"changed_meanwhile": 0}
}

func (d difference) DeprecatedFields() (string, map[string]any) {
	return "change key value mod_revision?", map[string]any{"mod_revision": d.revision}
}
