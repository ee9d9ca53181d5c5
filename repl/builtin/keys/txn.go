package keys

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"kv/client"
	"kv/internal/words"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/syntax"
)

var txn = &command.Command{
	Name: "txn", Args: "BLOCK", Help: "Change several keys at once, if conditions hold.", Writes: true,
	More: `BLOCK is a quoted text with one statement per line, or with semicolons between them. Conditions come
first:
  if value KEY = VALUE   also != < <= > >=, by the bytes; a number needs quotes there
  if mod KEY = REV       the revision of its last change
  if create KEY = REV    the revision of its creation
  if version KEY > N     the number of its changes since then
  if lease KEY = ID      its lease
  if absent KEY          the key does not exist
  if present KEY         the key exists
Then come put, get, delete and list. If a condition does not hold, the lines after ` + "`else`" + ` run instead.
Either all changes are made, at one revision, or none. For a key that does not exist, all numbers
are 0, and no condition on its value holds.

At the prompt or in a script, ` + "`txn`" + ` alone opens a transaction that you write line by line. Nothing
is read or written before commit:
  commit        send the lines
  abort         discard them
  show          list them with their numbers
  drop N        remove one
  edit N LINE   replace one

In a script, the first line is true if all conditions held, otherwise false. A line follows for each
key that was read: the key and its value, separated by a tab.`,
	Example:      "txn 'if absent job; put job ada -ttl 30s; else; get job'",
	MoreExamples: []string{"txn 'delete cache/ -prefix; put generation 2' -y"},
	New: func(f *flag.FlagSet) command.Run {
		yes := f.Bool("y", false, "do not ask before deleting several keys by a prefix")
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			b, err := parseBlock(args[0], env.Value)
			if err != nil {
				return nil, err
			}
			if !*yes {
				confirmed, err := confirmTxn(ctx, env, slices.Concat(b.Then, b.Else))
				if !confirmed {
					return command.Unchanged, err
				}
			}
			var changed []client.Range
			for _, o := range slices.Concat(b.Then, b.Else) {
				switch {
				case o.Kind != client.KindPut && o.Kind != client.KindDelete:
				case o.Range != nil:
					changed = append(changed, *o.Range)
				default:
					changed = append(changed, only(o.Key))
				}
			}
			r, err := unrecorded(env, changed...).Txn(ctx, b.Txn)
			noteTxn(ctx, env, b, r)
			return outcomeOf(b, r), err
		}
	},
}

// outcome is the answer to a transaction.
type outcome struct {
	Succeeded bool     `json:"succeeded" csv:"1"`
	Results   []result `json:"results" csv:"25"` // between revision and leader
	written
	UndoRevision uint64 `json:"undo_revision" csv:"last" print:"null"` // see undoable
}

// result is what one operation did. Only the fields that fit the operation are set.
type result struct {
	Operation string         `json:"operation"` // as it was written
	Found     []pair         `json:"found,omitzero"`
	Count     *uint64        `json:"-"` // of `list -count`
	Deleted   *uint64        `json:"deleted,omitempty"`
	Lease     client.LeaseID `json:"lease,omitempty"`
	Previous  *pair          `json:"-"` // for the text; JSON has it in replaced
	Op        string         `json:"op"`
	Key       print.Bytes    `json:"key" print:"null"` // nil for a range
	From      print.Bytes    `json:"from" print:"null"`
	To        print.Bytes    `json:"to" print:"null"`
	*attached `head:"-"`
	*replaced `head:"-"`
	*listed   `head:"-"`
}

// attached is a part of the result of a put.
type attached struct {
	Lease client.LeaseID `json:"lease" print:"null"`
}

// listed is a part of the result of a list.
type listed struct {
	Total uint64 `json:"count"`
	More  bool   `json:"more"`
}

func outcomeOf(b *block, r client.TxnResult) outcome {
	o := outcome{Succeeded: r.Succeeded, Results: []result{}, written: writtenOf(r.Header)}
	ops, texts := b.Then, b.thenText
	if !r.Succeeded {
		ops, texts = b.Else, b.elseText
	}
	for i, answer := range r.Results {
		o.Results = append(o.Results, resultOf(texts[i], ops[i], answer))
		b.lists[texts[i]].trim(&o.Results[i], answer)
		if ops[i].Kind == client.KindPut || answer.Deleted > 0 {
			o.UndoRevision = r.Revision
		}
	}
	return o
}

// resultOf converts the result of an operation, which was written as text.
func resultOf(text string, op client.Op, r client.OpResult) result {
	answer := result{Operation: text, Key: print.Bytes(op.Key), Lease: r.Lease, Previous: pairOf(r.Prev)}
	if op.Range != nil {
		answer.Key, answer.From, answer.To = nil, print.Bytes(op.Range.From), print.Bytes(op.Range.To)
	}
	switch op.Kind {
	case client.KindPut:
		answer.Op, answer.attached, answer.replaced = "put", &attached{r.Lease}, &replaced{answer.Previous}
	case client.KindDelete:
		answer.Op, answer.Deleted, answer.replaced = "delete", &r.Deleted, &replaced{answer.Previous}
	case client.KindGet:
		answer.Op, answer.Found = "get", foundBy(r)
	case client.KindList:
		answer.Op, answer.Found = "list", foundBy(r)
		answer.listed = &listed{max(r.Count, uint64(len(r.KVs))), r.More}
	}
	return answer
}

// foundBy returns the keys that an operation has read; never nil.
func foundBy(r client.OpResult) []pair {
	found := []pair{}
	if r.KV != nil {
		found = append(found, *pairOf(r.KV))
	}
	for i := range r.KVs {
		found = append(found, existingPair(&r.KVs[i]))
	}
	return found
}

// Text implements print.Texter.
func (o outcome) Text() string {
	if !o.Succeeded && len(o.Results) == 0 {
		return "A condition does not hold. " + command.Unchanged
	}
	done := "OK"
	if !o.Succeeded {
		done = "A condition does not hold, so `else` ran."
	}
	lines := []string{o.text(done)}
	for _, r := range o.Results {
		for _, p := range r.Found {
			text := "  " + syntax.Quote(string(p.Key))
			if p.Value != nil {
				text += "  " + brief(syntax.Quote(string(p.Value)), longValue)
			}
			lines = append(lines, text+"  "+print.Dim(p.facts()))
		}
		if text := r.remark(); text != "" {
			lines = append(lines, "  "+print.Visible(brief(r.Operation, 40))+":"+text)
		}
	}
	return strings.Join(lines, "\n")
}

// remark is what a person wants to know of a result besides the keys that it found.
func (r result) remark() string {
	text := ""
	if r.Found != nil && len(r.Found) == 0 {
		text = "  not found"
	}
	if r.Count != nil {
		text = "  " + words.Count(*r.Count, "key")
	}
	if r.Deleted != nil {
		text = "  " + words.Count(*r.Deleted, "key") + " deleted"
	}
	if r.Lease != 0 {
		text = fmt.Sprintf("  lease %d", r.Lease)
	}
	if r.Previous != nil {
		text += "  was " + brief(syntax.Quote(string(r.Previous.Value)), longValue)
	}
	return text
}

// AppendLine implements print.Liner.
func (o outcome) AppendLine(lines []byte, word print.AppendWord) []byte {
	lines = strconv.AppendBool(lines, o.Succeeded)
	for _, r := range o.Results {
		for _, p := range r.Found {
			lines = p.AppendLine(append(lines, '\n'), word)
		}
		if r.Count != nil {
			lines = fmt.Appendf(lines, "\n%d", *r.Count)
		}
	}
	return lines
}
