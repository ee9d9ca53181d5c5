package keys

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"flag"
	"fmt"
	"strings"

	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/syntax"
)

// program is the value of -run, a line for sh; "" if the flag is not given.
type program string

func programFlag(f *flag.FlagSet, help string) *program {
	p := new(program)
	command.Value(f, p, "run", help, func(line string) (program, error) {
		if strings.TrimSpace(line) == "" {
			return "", errors.New("the command is empty")
		}
		return program(line), nil
	})
	return p
}

// check refuses a program where none can run, before the command waits for anything.
func (p program) check(env *command.Env) error {
	if p == "" {
		return nil
	}
	_, err := env.Host.Shell(string(p))
	return err
}

// runForEach runs the program for one change after the other, until it fails or ctx ends. It asks for a change only when
// the program has ended, so those that are still to come wait in the history of the cluster.
func (p program) runForEach(ctx context.Context, env *command.Env, events print.Live[event]) error {
	for e, err := range events {
		switch {
		case ctx.Err() != nil: // Ctrl-C is how a watch ends
			return nil
		case err != nil:
			return err
		case e.Key == nil: // a notice of -progress
			continue
		}
		code, err := env.Program(ctx, command.Program{Line: string(p), In: bytes.NewReader(e.Value), Variables: e.variables()})
		if err != nil {
			return fmt.Errorf("the program did not run for revision %d: %v", e.Revision, err)
		}
		if code != 0 {
			return &command.ScriptError{ExitCode: code, Text: fmt.Sprintf(
				"the program ended with exit code %d for the %s of %s; to continue with that change, add -from-rev %d",
				code, e.Type.Word, brief(syntax.Quote(string(e.Key)), longValue), e.Revision)}
		}
	}
	return nil
}

// maxVariable is the size of the largest key or value in a variable. Linux takes 128 KiB for each, and other systems
// 256 KiB for all.
const maxVariable = 32 << 10

// variables describes a change to a program; see command.Program.
func (e event) variables() []string {
	var previous print.Bytes
	if e.Previous != nil {
		previous = e.Previous.Value
	}
	return []string{
		"KV_WATCH_TYPE=" + e.Type.Word,
		fmt.Sprint("KV_WATCH_REV=", e.Revision),
		variable("KV_WATCH_KEY", e.Key),
		variable("KV_WATCH_KEY_BASE64", base64.StdEncoding.AppendEncode(nil, e.Key)),
		variable("KV_WATCH_VALUE", e.Value),
		variable("KV_WATCH_PREV", previous),
	}
}

// variable sets a variable, or unsets it if there is no value or if an environment cannot hold all of it.
func variable(name string, value []byte) string {
	if value == nil || len(value) > maxVariable || bytes.IndexByte(value, 0) >= 0 {
		return name
	}
	return name + "=" + string(value)
}
