package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"

	"kv/cmd/kv/internal/profile"
	"kv/cmd/kv/internal/target"
	"kv/repl/command"
)

var login = &command.Command{
	Name: "login", Args: "HOST:PORT…", Help: "Log in to a secured cluster with a token.",
	More: "An admin gets the token from `kv user add` or `kv token USER`. The credentials are saved in your\n" +
		"configuration directory. Commands without an address then use the cluster of the latest login.",
	Example:      "kv login 10.0.0.1:8080 -token kvu1.…",
	MoreExamples: []string{"kv login db1:8080 -token kvu1.… -timeout 30s"},
	New: func(f *flag.FlagSet) command.Run {
		token := f.String("token", "", "log in with `TOKEN`; $KV_TOKEN")
		var o options
		o.defineTimeout(f)
		return func(ctx context.Context, _ *command.Env, args []string) (any, error) {
			token := cmp.Or(*token, os.Getenv("KV_TOKEN"))
			if token == "" {
				return nil, command.Misuse("-token is missing")
			}
			dir, err := profile.MakeLoginDir() // before the token is used up
			if err != nil {
				return nil, err
			}
			l, err := target.LogIn(ctx, dir, target.Addresses(args...), token, o.timeout)
			if err != nil {
				return nil, err
			}
			return fmt.Sprintf("OK  logged in as %s. The credentials are in %s", l, l.File), nil
		}
	},
}

var logout = &command.Command{
	Name: "logout", Help: "Delete the credentials of the latest login.", Example: "kv logout",
	More: "Copies of them stay valid until `kv user remove`.",
	New: func(*flag.FlagSet) command.Run {
		return func(context.Context, *command.Env, []string) (any, error) {
			logins := profile.Logins()
			if len(logins) == 0 {
				return nil, errors.New("you are not logged in")
			}
			if err := os.Remove(logins[0].File); err != nil {
				return nil, err
			}
			if len(logins) > 1 {
				return fmt.Sprintf("OK  logged out %s. You are now %s.", logins[0], logins[1]), nil
			}
			return fmt.Sprintf("OK  logged out %s", logins[0]), nil
		}
	},
}
