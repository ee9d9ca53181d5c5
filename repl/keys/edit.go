package keys

import (
	"bytes"
	"context"
	"errors"
	"sync"

	"kv/client"
	"kv/repl/command"
	"kv/repl/internal/document"
	"kv/repl/print"
)

var edit = &command.Command{
	Name: "edit", Args: "KEY", Help: "Edit a value in $EDITOR.", Writes: true,
	More: "JSON opens as a .json file. If it has one line, you edit it indented, and it is stored as one line\n" +
		"again. kv asks before it replaces valid JSON by text that is not valid.\n\n" +
		"The new value is stored only if the key has not changed since you opened it. A text that was not\n" +
		"stored is kept for the next `edit` of the key; `kv edit` keeps it in a file.",
	Example: "edit greeting",
	Run:     runEdit,
}

func runEdit(ctx context.Context, env *command.Env, args []string) (any, error) {
	if env.Edit == nil {
		return nil, errors.New("an editor needs a terminal, with the prompt or `kv edit KEY`; use `put`")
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
	texts := command.Of[drafts](env.State)
	text, fold := document.Unfold(before.Value)
	if draft, ok := texts.Load(key); ok && env.Confirm("Continue with your text that was not stored? The key may have changed since.") {
		text = draft.([]byte)
	}
	text, err = env.Edit(text)
	if err != nil {
		return nil, err
	}
	if document.Is(before.Value) {
		var accepted bool
		text, accepted, err = repair(env, text)
		if err != nil || !accepted {
			texts.Store(key, text)
			return command.Unchanged + " Your text is kept.", err
		}
	}
	texts.Delete(key)
	edited := fold(text)
	switch {
	case bytes.Equal(edited, before.Value):
		return command.Unchanged, nil
	case len(edited) == 0:
		return command.Unchanged + " `put KEY ''` stores an empty value.", nil
	}
	answer, err := write{revision: &before.ModRevision, lease: before.Lease}.put(ctx, env, key, edited)
	if err != nil {
		texts.Store(key, text)
	}
	return saved{written: writtenOf(answer.Header)}, err
}

// repair offers to edit a text until it is valid JSON or empty. It returns the latest text, also with an error, and
// whether that is valid or shall be stored anyway.
func repair(env *command.Env, text []byte) (latest []byte, accepted bool, err error) {
	for changed := true; ; {
		wrong := document.Check(text)
		if wrong == nil || len(text) == 0 {
			return text, true, nil
		}
		if !changed || !env.Confirm("The JSON is not valid: "+print.Visible(wrong.Error())+". Edit it again?") {
			return text, env.Confirm("Store it although it is not valid JSON?"), nil
		}
		edited, err := env.Edit(text)
		if err != nil {
			return text, false, err
		}
		text, changed = edited, !bytes.Equal(edited, text)
	}
}

// saved is the answer to an edit that was stored.
type saved struct {
	written
	timed
}

// drafts keeps edited texts that were not stored, by key.
type drafts struct{ sync.Map }
