package keys

import (
	"bytes"
	"context"
	"errors"
	"sync"

	"kv/client"
	"kv/repl/command"
)

var edit = &command.Command{
	Name: "edit", Args: "KEY", Help: "Edit a value in $EDITOR.", Writes: true,
	More: "The new value is stored only if the key has not changed since you opened it. Otherwise your text is\n" +
		"kept for the next `edit` of the key.",
	Example: "edit greeting",
	Run: func(ctx context.Context, env *command.Env, args []string) (any, error) {
		if env.Edit == nil {
			return nil, errors.New("an editor needs a terminal; use `put`")
		}
		r, err := read{}.get(ctx, env, args[0])
		if err != nil {
			return nil, err
		}
		var before client.KeyValue
		if r.KV != nil {
			before = *r.KV
		}
		texts := command.Of[drafts](env.State)
		text := before.Value
		if draft, ok := texts.Load(args[0]); ok && env.Confirm("Continue with your text that was not stored? The key may have changed since.") {
			text = draft.([]byte)
		}
		edited, err := env.Edit(text)
		if err != nil {
			return nil, err
		}
		texts.Delete(args[0])
		switch {
		case bytes.Equal(edited, before.Value):
			return command.Unchanged, nil
		case len(edited) == 0:
			return command.Unchanged + " `put KEY ''` stores an empty value.", nil
		}
		answer, err := write{revision: &before.ModRevision, lease: before.Lease}.put(ctx, env, args[0], edited)
		if err != nil {
			texts.Store(args[0], edited)
		}
		return saved{written: writtenOf(answer.Header)}, err
	},
}

// saved is the answer to an edit that was stored.
type saved struct {
	written
	timed
}

// drafts keeps edited texts that were not stored, by key.
type drafts struct{ sync.Map }
