package main

import (
	"context"
	"embed"
	"io"
	"slices"
	"strings"
	"time"

	"kv/cmd/kv/internal/target"
	"kv/repl/command"
	"kv/repl/syntax"
)

//go:embed completion
var scripts embed.FS

// completionWait is how long `kv completion` waits for the cluster. Unlike Tab at the prompt, it needs a new
// connection, which with TLS takes several round trips. Tests wait longer.
var completionWait = time.Second

func (s streams) completion() *command.Command {
	return &command.Command{
		Name: "completion", Args: "SHELL…", Help: "Print a script that completes kv in your shell.",
		More: "SHELL is bash, fish or zsh. The first lines of the script say how to install it. It asks kv for the\n" +
			"candidates: commands, flags and, if the cluster answers at once, keys and members.",
		Example: `eval "$(kv completion bash)"`,
		Words:   func(context.Context, *command.Env, string) []string { return []string{"bash", "fish", "zsh"} },
		Run: func(ctx context.Context, _ *command.Env, args []string) (any, error) {
			switch {
			case args[0] == "line": // for bash: the line up to the cursor
				var lexer syntax.Lexer
				lexer.Feed(command.First(args[1:]))
				words, part := lexer.Begun()
				found := s.complete(ctx, syntax.Texts(words)[min(1, len(words)):], part)
				return append([]string{part}, safeForOldBash(part, found)...), nil
			case args[0] == "words" && len(args) > 1: // for fish and zsh: the words after kv, of which the last is unfinished
				last := len(args) - 1
				return s.complete(ctx, args[1:last], args[last]), nil
			}
			script, err := scripts.ReadFile("completion/kv." + args[0])
			if err != nil {
				return nil, command.Misuse("unknown shell %q; there are scripts for bash, fish and zsh", args[0])
			}
			return strings.TrimSuffix(string(script), "\n"), nil
		},
	}
}

// complete returns what may follow the words after kv.
func (s streams) complete(ctx context.Context, words []string, part string) []string {
	words, named := s.nameFirst(words)
	t := target.Target{Addr: flagValue(words, "addr"), Context: flagValue(words, "context"), Credentials: flagValue(words, "credentials")}
	c, err := t.Dial(0, io.Discard)
	if err != nil {
		return nil
	}
	defer c.Close()
	session := s.session(words[0])
	defer session.Close()
	session.Env.Client, session.Single = c, true // a later flag may name another cluster
	if !named && !strings.HasPrefix(part, "-") && session.Table().Expects(words, commonFlags) == "COMMAND" {
		words = nil // the name of a command follows, not a subject of `help`
	}
	session.CompleteWait = completionWait
	ctx, cancel := context.WithTimeout(ctx, completionWait)
	defer cancel()
	found := session.Complete(ctx, words, part)
	return slices.DeleteFunc(found, func(w string) bool { return strings.ContainsAny(w, "\n\t\x00") }) // no shell can take these
}

// flagValue returns the last value of a flag among words that may be incomplete.
func flagValue(words []string, flag string) (value string) {
	for i, word := range words {
		if name, rest, joined := strings.Cut(strings.TrimLeft(word, "-"), "="); name == flag && word != name {
			if value = rest; !joined && i+1 < len(words) {
				value = words[i+1]
			}
		}
	}
	return value
}
