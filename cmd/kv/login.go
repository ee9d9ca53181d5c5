package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"kv/client"
	"kv/proto/dial"
	"kv/proto/pki"
	"kv/repl/command"
)

var login = &command.Command{
	Name: "login", Args: "HOST:PORT…", Help: "Log in to a secured cluster with a token.",
	More: "An admin gets the token from `kv user add` or `kv token USER`. The credentials are saved in your\n" +
		"configuration directory. Commands without an address then use the cluster of the latest login.",
	Example: "kv login 10.0.0.1:8080 -token kvu1.…",
	New: func(f *flag.FlagSet) command.Run {
		token := f.String("token", "", "log in with `TOKEN`; $KV_TOKEN")
		var o options
		o.defineTimeout(f)
		return func(ctx context.Context, _ *command.Env, args []string) (any, error) {
			token := cmp.Or(*token, os.Getenv("KV_TOKEN"))
			if token == "" {
				return nil, command.Misuse("-token is missing")
			}
			dir, err := makeLoginDir() // before the token is used up
			if err != nil {
				return nil, err
			}
			l, err := logIn(ctx, dir, clientAddresses(args...), token, o.timeout)
			if err != nil {
				return nil, err
			}
			return fmt.Sprintf("OK  logged in as %s. The credentials are in %s", l, l.file), nil
		}
	},
}

var logout = &command.Command{
	Name: "logout", Help: "Delete the credentials of the latest login.", Example: "kv logout",
	More: "Copies of them stay valid until `kv user remove`.",
	New: func(*flag.FlagSet) command.Run {
		return func(context.Context, *command.Env, []string) (any, error) {
			logins := savedLogins()
			if len(logins) == 0 {
				return nil, errors.New("you are not logged in")
			}
			if err := os.Remove(logins[0].file); err != nil {
				return nil, err
			}
			if len(logins) > 1 {
				return fmt.Sprintf("OK  logged out %s. You are now %s.", logins[0], logins[1]), nil
			}
			return fmt.Sprintf("OK  logged out %s", logins[0]), nil
		}
	},
}

// savedLogin is a credentials file in the user's configuration directory.
type savedLogin struct {
	*pki.Credentials
	file string
	at   time.Time
}

func (l savedLogin) String() string { return l.Identity().Name + " at " + command.First(l.Addresses) }

func loginDir() (string, error) {
	dir, err := os.UserConfigDir()
	if xdg := os.Getenv("XDG_CONFIG_HOME"); filepath.IsAbs(xdg) { // also on macOS
		dir, err = xdg, nil
	}
	return filepath.Join(dir, "kv", "credentials"), err
}

func makeLoginDir() (string, error) {
	dir, err := loginDir()
	if err != nil {
		return "", err
	}
	return dir, os.MkdirAll(dir, 0o700)
}

// logIn exchanges a token for credentials, and saves them in dir. Many clusters have the same name, so the name of
// the file has a part of the CA's fingerprint, too.
func logIn(ctx context.Context, dir string, addresses []string, token string, timeout time.Duration) (savedLogin, error) {
	c, err := client.Login(ctx, addresses, token, patience(timeout))
	if err != nil {
		return savedLogin{}, err
	}
	name := fmt.Sprintf("%.64s-%.16s-%s.pem", url.PathEscape(c.CAs[0].Subject.CommonName), pki.Fingerprint(c.CAs[0].PublicKey), c.Identity().Name)
	l := savedLogin{c, filepath.Join(dir, name), time.Now()}
	return l, c.Write(l.file, l.at)
}

// savedLogins returns the logins that can be read, the latest first.
func savedLogins() (all []savedLogin) {
	dir, err := loginDir()
	if err != nil {
		return nil
	}
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		file := filepath.Join(dir, e.Name())
		c, err := pki.ReadCredentials(file)
		if info, statErr := e.Info(); err == nil && statErr == nil && filepath.Ext(file) == ".pem" {
			all = append(all, savedLogin{c, file, info.ModTime()})
		}
	}
	slices.SortFunc(all, func(a, b savedLogin) int { return b.at.Compare(a.at) })
	return all
}

// loginFor returns the file of the latest login to the cluster at the addresses, "" if there is none. timeout is that
// of a command.
func loginFor(logins []savedLogin, addresses []string, timeout time.Duration) string {
	if len(logins) == 0 {
		return ""
	}
	// An address of a login is never used without TLS, or an attacker could pose as an open cluster. On loopback,
	// clusters of both kinds come and go.
	for _, l := range logins {
		known := func(a string) bool {
			return !isLoopback(a) && slices.ContainsFunc(l.Addresses, func(b string) bool { return strings.EqualFold(a, b) })
		}
		if slices.ContainsFunc(addresses, known) {
			return l.file
		}
	}
	chain, _ := probeTLS(new(dial.TCP), addresses, nil, timeout, connectTimeout)
	for _, l := range logins {
		if slices.ContainsFunc(chain, l.CAs[0].Equal) {
			return l.file
		}
	}
	return ""
}

func isLoopback(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}
