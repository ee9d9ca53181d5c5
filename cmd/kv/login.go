package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"time"

	"kv/cmd/kv/internal/profile"
	"kv/cmd/kv/internal/target"
	"kv/internal/words"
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
		token := f.String("token", "", "log in with `TOKEN`; $KV_TOKEN, which other users cannot see")
		var o options
		o.defineTimeout(f)
		return func(ctx context.Context, _ *command.Env, args []string) (any, error) {
			token := cmp.Or(*token, os.Getenv("KV_TOKEN"))
			if token == "" {
				return nil, command.Misuse("-token is missing")
			}
			addr, err := target.Arguments(args)
			if err != nil {
				return nil, err
			}
			dir, err := profile.MakeLoginDir() // before the token is used up
			if err != nil {
				return nil, fmt.Errorf("cannot save a login, so the token was not used: %w", err)
			}
			l, err := target.LogIn(ctx, dir, target.Addresses(addr), token, o.timeout)
			if err != nil {
				return nil, err
			}
			return describeLogin(ctx, l), nil
		}
	},
}

// savedLogin is a login that a command has saved.
type savedLogin struct {
	Login       string `json:"login"`
	User        string `json:"user"`
	Address     string `json:"address"`
	Credentials string `json:"credentials"`
	// InUse means that commands which name no cluster use the login.
	InUse bool `json:"in_use"`
}

func describeLogin(ctx context.Context, l profile.Login) savedLogin {
	return savedLogin{l.Name, l.Identity().Name, command.First(l.Addresses), l.File, target.IsDefault(ctx, l)}
}

// notInUse says how to use a login that is not InUse.
func (l savedLogin) notInUse() string {
	return fmt.Sprintf("The credentials of %s are saved, but %s comes first. To use them, add -context %s",
		l.User, cmp.Or(target.Overriding(), "another choice"), words.ShellWord(l.Login))
}

// short describes the login without its file.
func (l savedLogin) short() string {
	if !l.InUse {
		return l.notInUse()
	}
	return "You are logged in as " + l.User + ". Commands without an address now use this cluster."
}

// Text implements print.Texter.
func (l savedLogin) Text() string {
	if !l.InUse {
		return print.Visible("OK  " + l.notInUse())
	}
	const text = "OK  logged in as %s at %s. The credentials are in %s"
	return print.Visible(fmt.Sprintf(text, l.User, l.Address, l.Credentials))
}

// Plain implements print.Plainer.
func (l savedLogin) Plain() string { return l.Text() }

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
			if removed, err := removeLogin(env, logins[0], *yes); !removed {
				return command.Unchanged, err
			}
			answer := loggedOut{Login: logins[0].Name, text: fmt.Sprint("OK  logged out ", logins[0])}
			if len(logins) > 1 && target.IsDefault(ctx, logins[1]) {
				answer.InUse = logins[1].Name
				answer.text += fmt.Sprintf(". You are now %s.", logins[1])
			}
			return answer, nil
		}
	},
}

// loggedOut is the answer of `kv logout`.
type loggedOut struct {
	Login string `json:"login"`
	InUse string `json:"login_in_use" print:"null"`
	text  string
}

// Text implements print.Texter.
func (l loggedOut) Text() string { return print.Visible(l.text) }

// Plain implements print.Plainer.
func (l loggedOut) Plain() string { return l.Text() }

// removeLogin deletes the credentials of a login, unless a person declines.
func removeLogin(env *command.Env, l profile.Login, yes bool) (removed bool, err error) {
	const question = "A new login needs a token from an admin. If this is the only login of an admin, only " +
		"member.pem in the data directory of a member can act as one afterwards. Delete the credentials of %s?"
	if !yes && !env.Confirm(fmt.Sprintf(question, print.Visible(l.String()))) {
		return false, nil
	}
	err = os.Remove(l.File)
	return err == nil, err
}
