package cluster

import (
	"context"

	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/condition"
	"kv/repl/print"
)

// noAnswer is the verdict of `health` if no member answers. If kv knows only one address, a person learns that the
// other members may be well.
func noAnswer(env *command.Env, err error) error {
	text := print.Describe(err).Error
	if env.Audience.IsAsked() && env.Playground == nil && len(env.Client.Addresses()) == 1 {
		text += ".\nkv knows no other address. If only this member is down, ask another one:" +
			"\n  kv health -addr HOST:PORT"
	}
	if env.Playground != nil {
		text += adviseOnSilence(env.Playground)
	}
	return &print.VerdictError{Text: text, Kind: print.Unavailable}
}

// noList is the verdict of `health` if a node answers, but does not list the members.
func noList(ctx context.Context, env *command.Env, err error) error {
	text, advice := print.Describe(err).Error, kverr.From(err).Advice
	if env.Audience.Interactive() {
		c, _ := condition.In(env).Look(ctx, env) // the condition says if no member answers
		switch cause, remedy := c.Cause(""); {
		case c.Outlook() == condition.NoAnswer && c.OtherCluster() != "":
			text, advice = cause, remedy
		case c.IsUnready() && cause != "":
			text, advice = cause, remedy+" "+advice
		}
	}
	if advice != "" {
		text += ". " + advice
	}
	return &print.VerdictError{Text: text, Kind: print.Unavailable}
}
