package session

import (
	"context"
	"errors"

	"kv/client"
	"kv/repl/command"
)

// This file prepares the question that a destructive command asks a person.

// NeedMajority returns the error of a cluster that has no majority, so that a person does not confirm a write that
// cannot succeed. It waits for an election as the write would. It does nothing if no person is asked.
func NeedMajority(ctx context.Context, env *command.Env) error {
	if !env.Audience.IsAsked() {
		return nil
	}
	// A linearizable read needs a majority. An empty transaction is such a read, and needs no grant. But a member of
	// etcd answers it from its own state.
	var err error
	if env.Client.IsEtcd(ctx) {
		_, err = env.Client.Get(ctx, "health")
	} else {
		_, err = env.Client.Txn(ctx, client.Txn{})
	}
	if err == nil || errors.Is(err, client.ErrPermissionDenied) {
		return nil
	}
	return err
}

// ConfirmCurrent asks a question that describes the cluster. Another shell may change the cluster while the person
// thinks. So after a yes, describe runs again, and a question that has changed is asked anew. "" needs no answer.
func ConfirmCurrent(env *command.Env, describe func() (question string, _ error)) (bool, error) {
	preface, confirmed := "", ""
	for {
		question, err := describe()
		switch {
		case err != nil:
			return false, err
		case question == "", question == confirmed:
			return true, nil
		case !env.Confirm(preface + question):
			return false, nil
		case !env.Audience.IsAsked():
			return true, nil
		}
		preface, confirmed = "The cluster has changed meanwhile. ", question
	}
}

// Confirm asks whether to go on with a write, once NeedMajority has found that it can succeed.
func Confirm(ctx context.Context, env *command.Env, text string) (bool, error) {
	err := NeedMajority(ctx, env)
	if err != nil {
		return false, err
	}
	return env.Confirm(text), nil
}
