package cluster

import (
	"kv/repl/command"
	"kv/repl/internal/question"
	"kv/repl/print"
)

// noAnswer is the verdict of `health` if no member answers. If kv knows only one address, a person learns that the
// other members may be well.
func noAnswer(env *command.Env, err error) error {
	text := print.Describe(err).Error
	if question.IsAsked(env) && env.Playground == nil && len(env.Client.Addresses()) == 1 {
		text += ".\nkv knows no other address. If only this member is down, ask another one:" +
			"\n  kv health -addr HOST:PORT"
	}
	return &command.VerdictError{Text: text, Kind: command.Unavailable}
}
