package fresh

import (
	"context"
	"crypto/sha256"
	"slices"
	"sync"

	"kv/client"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/command"
	"kv/repl/session"
)

// This file finds out what commands write, so that Owners can note it.

// Write is a put or a deletion that a command has sent.
type Write struct {
	Keys    client.Range
	deletes bool
	value   [sha256.Size]byte // the hash of what a put stores
	// lasts: if the request succeeds, it has this effect, and no lease ends it. A transaction may take its other
	// branch.
	lasts bool
	// Succeeded is set when the request has.
	Succeeded bool
}

func only(key string) client.Range { return client.Range{From: key, To: key + "\x00"} }

// writesIn returns the writes of a request, in a transaction those of both branches.
func writesIn(call *kvv1.Call) []Write {
	var all []Write
	certain := len(call.GetTxn().GetCompare()) == 0
	add := func(put *kvv1.PutRequest, del *kvv1.DeleteRequest) {
		switch {
		case put != nil:
			lasts := certain && put.GetLease() == 0 && put.GetTtlMs() == 0
			keys := only(string(put.GetKey()))
			all = append(all, Write{Keys: keys, value: sha256.Sum256(put.GetValue()), lasts: lasts})
		case del.GetRange() != nil:
			keys := client.Range{From: string(del.GetRange().GetFrom()), To: string(del.GetRange().GetTo())}
			all = append(all, Write{Keys: keys, deletes: true, lasts: certain})
		case del != nil:
			all = append(all, Write{Keys: only(string(del.GetKey())), deletes: true, lasts: certain})
		}
	}
	add(call.GetPut(), call.GetDelete())
	for _, op := range slices.Concat(call.GetTxn().GetSuccess(), call.GetTxn().GetFailure()) {
		add(op.GetPut(), op.GetDelete())
	}
	return all
}

// tap is shown each write of the commands in a context, in place of the tap of an outer context: when the write is
// sent, and again after each attempt. It must not block.
type tap func(Write)

type tapKey struct{}

// TapWrites makes AsLesson and CollectWrites apply to a command. An observer calls it for each command.
func TapWrites(ctx context.Context, c *session.Command) {
	if see, isTapped := ctx.Value(tapKey{}).(tap); isTapped {
		c.OnRequest(see.request)
	}
}

// request is an session.RequestObserver.
func (see tap) request(call *kvv1.Call) func(string, bool) {
	writes := writesIn(call)
	for _, w := range writes {
		see(w)
	}
	return func(_ string, succeeded bool) {
		for _, w := range writes {
			w.Succeeded = succeeded
			see(w)
		}
	}
}

// AsLesson returns a context in which the keys that commands write count as a lesson's.
func AsLesson(ctx context.Context, env *command.Env) context.Context {
	return context.WithValue(ctx, tapKey{}, tap(func(w Write) { OwnersOf(env).Note(w, true) }))
}

// CollectWrites returns a context for a command, and a function that returns what it has sent. What the command leaves
// running, such as a load, is not collected after that.
func CollectWrites(ctx context.Context) (_ context.Context, end func() []Write) {
	var mu sync.Mutex
	var all []Write
	ended := false
	see := func(w Write) {
		mu.Lock()
		defer mu.Unlock()
		if !ended {
			all = append(all, w)
		}
	}
	return context.WithValue(ctx, tapKey{}, tap(see)), func() []Write {
		mu.Lock()
		defer mu.Unlock()
		ended = true
		return all
	}
}
