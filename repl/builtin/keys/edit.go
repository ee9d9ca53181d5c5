package keys

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"kv/client"
	"kv/repl/command"
	"kv/repl/print"
)

var edit = &command.Command{
	Name: "edit", Args: "KEY", Help: "Edit a value in $EDITOR.", Writes: true,
	More: "The file has the extension of the key, or else .json for JSON. If JSON has one line, you edit it\n" +
		"indented, and it is stored as one line again. kv asks before it replaces valid JSON by text that is\n" +
		"not valid. kv also asks if the editor exits with an error after you have saved.\n\n" +
		"The new value is stored only if the key has not changed since you opened it. A text that was not\n" +
		"stored is kept for the next `edit` of the key; `kv edit` keeps it in a file.",
	Example: "edit greeting",
	Run:     runEdit,
}

func runEdit(ctx context.Context, env *command.Env, args []string) (any, error) {
	if !env.HasEditor() {
		return nil, command.ErrNoEditor
	}
	key := args[0]
	r, err := read{}.get(ctx, env, key)
	if err != nil {
		return nil, err
	}
	var before client.KeyValue
	if r.KV != nil {
		before = *r.KV
	}
	texts := &env.State.Drafts
	text, fold := print.UnfoldJSON(before.Value)
	const resume = "Continue with your text that was not stored? The key may have changed since."
	if kept, ok := texts.Load(key); ok && env.Offer(resume) {
		text = kept.([]byte)
	}
	d := &draft{env: env, key: key, text: text}
	keep := func() {
		texts.Store(key, d.text)
		if env.Audience.Interactive() { // `kv edit` names a file instead
			env.Note("Your text is kept for the next `edit %s` in this shell.", command.PasteArgument(key))
		}
	}
	accepted, err := d.revise(print.IsJSON(before.Value))
	if !accepted {
		if !bytes.Equal(fold(d.text), before.Value) {
			keep()
		}
		return command.Unchanged, err
	}
	texts.Delete(key)
	edited := fold(d.text)
	switch {
	case bytes.Equal(edited, before.Value):
		return command.Unchanged, nil
	case len(edited) == 0:
		return command.Unchanged + " `put KEY ''` stores an empty value.", nil
	}
	answer, err := write{revision: &before.ModRevision, keepLease: before.Lease != 0}.put(ctx, env, key, edited)
	if err != nil {
		keep()
	}
	return saved{written: writtenOf(answer.Header)}, err
}

// draft is the latest text that an editor has saved for a key.
type draft struct {
	env  *command.Env
	key  string
	text []byte
}

// revise opens the editor, and reports whether the text shall be stored. With isJSON, it offers to open the editor
// again until the text is valid JSON or empty, or stays as it was.
func (d *draft) revise(isJSON bool) (accepted bool, err error) {
	for again := false; ; again = true {
		shown := d.text
		if accepted, err := d.open(); !accepted {
			return false, err
		}
		wrong := print.CheckJSON(d.text)
		if !isJSON || wrong == nil || len(d.text) == 0 {
			return true, nil
		}
		gaveUp := again && bytes.Equal(d.text, shown)
		if gaveUp || !d.env.Offer("The JSON is not valid: "+print.Visible(wrong.Error())+". Edit it again?") {
			return d.env.Confirm("Store it although it is not valid JSON?"), nil
		}
	}
}

// minEditing is less time than a person needs to look at a text and leave the editor.
const minEditing = 300 * time.Millisecond

// open opens the editor once. An editor that saves and then fails may mean "abort", as after vi's :cq, or nothing, as
// after a failed search. Only the person knows.
func (d *draft) open() (accepted bool, err error) {
	began := time.Now()
	edited, err := d.env.Edit(d.key, d.text)
	if err != nil && edited == nil {
		return false, err
	}
	if bytes.Equal(edited, d.text) && time.Since(began) < minEditing {
		d.env.Note("The editor ended at once. If it opens a window, make it wait, as with EDITOR='code --wait'.")
	}
	d.text = edited
	if err != nil {
		return d.env.Confirm(print.Visible(err.Error()) + ". Store the text that it has saved?"), nil
	}
	return true, nil
}

// saved is the answer to an edit that was stored.
type saved struct {
	written
	timed
}

// Plain implements print.Plainer.
func (s saved) Plain() string { return fmt.Sprint(s.Revision) }
