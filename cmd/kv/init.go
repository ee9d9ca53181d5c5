package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"syscall"
	"time"

	"kv/client"
	"kv/cmd/kv/internal/profile"
	"kv/cmd/kv/internal/target"
	"kv/internal/textfile"
	"kv/internal/words"
	"kv/node"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/syntax"
)

func (s streams) init() *command.Command {
	return &command.Command{
		Name: "init", Args: "HOST:PORT…", Help: "Create the cluster of nodes that run with -peers.",
		More: "Give the client address of any of them. The cluster is created only if all their peers answer and are empty.\n" +
			"If it exists, nothing changes, so the command may be repeated. It ends when the cluster serves clients.\n" +
			"In a secured cluster it logs you in as admin, if it can save the credentials in your configuration directory.\n\n" +
			"With -from, the cluster begins with the keys, leases, users and limits of a full backup. The command\n" +
			"never replaces data: it fails if the node that it asks has a cluster, and waits if only another peer\n" +
			"has one. Run it again if it was interrupted, or if you have stopped such a peer meanwhile.",
		Example:      "kv init db1:8080 -secret kv.secret",
		MoreExamples: []string{"kv init localhost:8080 -timeout 30s", "kv init db1:8080 -secret kv.secret -from full.kv"},
		New: func(f *flag.FlagSet) command.Run {
			secret := f.String("secret", os.Getenv(environment["secret"]),
				"read the nodes' secret from `FILE`; $KV_SECRET_FILE")
			from := f.String("from", "", "begin with the full backup in `FILE`")
			timeout := 5 * time.Minute
			command.Value(f, &timeout, "timeout", "wait up to `TIME` for the nodes (default 5m)", command.Duration)
			return func(ctx context.Context, _ *command.Env, args []string) (any, error) {
				addr, err := target.Arguments(args)
				if err != nil {
					return nil, err
				}
				run := node.Init{Addresses: target.Addresses(addr), SecretFile: *secret}
				if command.Given(f, "from") {
					return s.initializeFrom(ctx, run, timeout, *from)
				}
				cluster, err := s.initialize(ctx, run, timeout)
				if err != nil {
					return nil, err
				}
				return initialized(ctx, run, cluster), nil
			}
		},
	}
}

// initialize runs `kv init` until the cluster serves clients.
func (s streams) initialize(ctx context.Context, run node.Init, timeout time.Duration) (*node.Initialized, error) {
	if err := textfile.HoldPipes(ctx, run.SecretFile); err != nil {
		return nil, err
	}
	running, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	run.Waiting = func(why error) { fmt.Fprintln(s.remarks(), "waiting:", why) }
	cluster, err := run.Run(running)
	if err != nil && running.Err() != nil && ctx.Err() == nil {
		return nil, fmt.Errorf("no cluster serves clients after %s: %v", timeout, err)
	}
	if run.SecretFile == "" && errors.Is(err, kverr.ErrUnauthenticated) {
		return nil, kverr.Advise(err, "Add -secret FILE, with the file that the nodes were started with. "+
			"If they have no secret, and the cluster already exists, use `kv login`.")
	}
	return cluster, err
}

// initAnswer is the answer of `kv init`.
type initAnswer struct {
	Cluster string `json:"cluster"`
	Address string `json:"address"`
	Created bool   `json:"created"`
	// Login and Credentials are the name and the file of the admin's login, if there is one.
	Login       string `json:"login" print:"null"`
	Credentials string `json:"credentials" print:"null"`
	// LoggedIn means that commands which name no cluster use that login.
	LoggedIn bool `json:"logged_in"`

	next string // how to go on
}

// Text implements print.Texter.
func (a initAnswer) Text() string {
	if a.Created {
		return fmt.Sprintf("OK  created cluster %s.\n%s", syntax.Quote(a.Cluster), a.next)
	}
	return fmt.Sprintf("OK  cluster %s exists already, and serves clients.\n%s", syntax.Quote(a.Cluster), a.next)
}

// Plain implements print.Plainer.
func (a initAnswer) Plain() string { return a.Text() }

// initialized logs the user in, and returns the answer of `kv init`.
func initialized(ctx context.Context, run node.Init, cluster *node.Initialized) initAnswer {
	a := initAnswer{Cluster: cluster.ClusterName, Address: cluster.Address, Created: cluster.Founded || run.From != nil}
	a.next = "Open a shell with: kv repl " + words.ShellWord(cluster.Address)
	if run.SecretFile == "" {
		return a
	}
	const again = "To log in, run `kv init ADDRESS -secret FILE` with a writable home directory."
	switch saved, err := logInAsAdmin(ctx, cluster); {
	case errors.Is(err, kverr.ErrExternalCA):
		a.next = "To act as an admin, pass -credentials with member.pem from the data directory of a member."
	case errors.Is(err, syscall.EROFS): // as in the containers of the chart and of Compose
		a.next = "A job needs no login, so none was saved. " + again
	case err != nil: // the cluster runs, which is all that a job asks for
		a.next = fmt.Sprintf("You are not logged in: %v. %s", err, again)
	default:
		login := describeLogin(ctx, saved)
		a.Login, a.Credentials, a.LoggedIn = login.Login, login.Credentials, login.InUse
		if login.InUse {
			a.next = fmt.Sprintf("%s\nThe credentials are in %s\n%s", login.short(), login.Credentials, a.next)
		} else {
			a.next = login.notInUse()
		}
	}
	return a
}

// logInAsAdmin makes a login of the first admin the latest. It creates none that is not needed or cannot be saved: a
// user has a limited number of logins, so a job that runs again and again would end those of people. A restored cluster
// also accepts the logins of the original one, but those lead to the original's addresses.
func logInAsAdmin(ctx context.Context, cluster *node.Initialized) (profile.Login, error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	for _, l := range profile.Logins() {
		if l.Identity().Name == firstAdmin && target.BeginsAt(l, cluster.Address) {
			if accepts(ctx, cluster.Address, l.File) {
				return l, profile.UseLogin(l)
			}
			break
		}
	}
	dir, err := profile.MakeLoginDir()
	if err != nil {
		return profile.Login{}, err
	}
	credentials, err := cluster.Login(ctx, firstAdmin)
	if err != nil {
		return profile.Login{}, err
	}
	return profile.SaveLogin(dir, credentials, time.Now())
}

// accepts reports whether the member at an address knows the user in a credentials file.
func accepts(ctx context.Context, address, credentials string) bool {
	c, err := client.Dial([]string{address}, client.WithCredentials(credentials))
	if err != nil {
		return false
	}
	defer c.Close()
	_, err = c.Users(ctx)
	return err == nil
}
