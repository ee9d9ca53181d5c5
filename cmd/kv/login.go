package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"time"

	"kv/client"
	"kv/cmd/kv/internal/profile"
	"kv/cmd/kv/internal/target"
	"kv/repl/command"
	"kv/repl/print"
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
				return nil, fmt.Errorf("cannot save a login, so the token was not used: %w", err)
			}
			l, err := target.LogIn(ctx, dir, target.Addresses(args...), token, o.timeout)
			if err != nil {
				return nil, err
			}
			return sentence(fmt.Sprintf("OK  logged in as %s. The credentials are in %s", l, l.File)), nil
		}
	},
}

var logout = &command.Command{
	Name: "logout", Help: "Delete the credentials of the latest login.", Example: "kv logout", Asks: true,
	MoreExamples: []string{"kv logout -y"},
	More: "Copies of them stay valid until `kv user remove`. To change to another cluster and keep the login, see\n" +
		"`kv help context`.",
	New: func(f *flag.FlagSet) command.Run {
		yes := f.Bool("y", false, "do not ask")
		return func(ctx context.Context, env *command.Env, _ []string) (any, error) {
			if _, err := profile.LatestLogin(time.Time{}); err != nil { // or else another login would be deleted
				return nil, err
			}
			logins := profile.Logins()
			if len(logins) == 0 {
				return nil, errors.New("you are not logged in")
			}
			if removed, err := removeLogin(ctx, env, logins[0], *yes); !removed {
				return command.Unchanged, err
			}
			if len(logins) > 1 {
				return sentence(fmt.Sprintf("OK  logged out %s. You are now %s.", logins[0], logins[1])), nil
			}
			return sentence(fmt.Sprintf("OK  logged out %s", logins[0])), nil
		}
	},
}

// removeLogin deletes the credentials of a login, unless a person declines.
func removeLogin(ctx context.Context, env *command.Env, l profile.Login, yes bool) (removed bool, err error) {
	if !yes {
		cost := "A new login needs a token from an admin, or member.pem from the data directory of a member."
		if env.Screen && isOnlyAdmin(ctx, l) {
			cost = "This is the only login of an admin. After it, only member.pem in the data directory of a member can act as one."
		}
		if !env.Confirm(fmt.Sprintf("%s Delete the credentials of %s?", cost, print.Visible(l.String()))) {
			return false, nil
		}
	}
	err = os.Remove(l.File)
	return err == nil, err
}

// isOnlyAdmin reports whether the cluster says, within a moment, that no other login is that of an admin.
func isOnlyAdmin(ctx context.Context, l profile.Login) bool {
	c, err := client.Dial(l.Addresses, client.WithCredentials(l.File), client.WithConnectTimeout(2*time.Second))
	if err != nil {
		return false
	}
	defer c.Close()
	users, _ := c.Users(ctx) // none after an error
	own, logins := false, 0
	for _, u := range users {
		if u.Admin {
			own, logins = own || u.Name == l.Identity().Name, logins+u.Logins
		}
	}
	return own && logins == 1
}

// sentence is an answer like a string, but a terminal shows it broken between words.
type sentence string

// View returns the answer for a person.
func (s sentence) View() any { return print.Prose(print.Visible(string(s))) }
