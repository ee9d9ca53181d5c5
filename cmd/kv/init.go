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
	"kv/node"
	"kv/proto/kverr"
	"kv/proto/textfile"
	"kv/repl/command"
	"kv/repl/print"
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
				run := node.Init{Addresses: target.Addresses(args...), SecretFile: *secret}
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

// initialized logs the user in, and returns the answer of `kv init`.
func initialized(ctx context.Context, run node.Init, cluster *node.Initialized) string {
	done := fmt.Sprintf("OK  cluster %s exists already, and serves clients.\n", syntax.Quote(cluster.ClusterName))
	if cluster.Founded || run.From != nil {
		done = fmt.Sprintf("OK  created cluster %s.\n", syntax.Quote(cluster.ClusterName))
	}
	shell := "Open a shell with: kv repl " + print.ShellAddress(cluster.Address)
	if run.SecretFile == "" {
		return done + shell
	}
	switch file, err := logInAsAdmin(ctx, cluster); {
	case errors.Is(err, kverr.ErrExternalCA):
		return done + "To act as an admin, pass -credentials with member.pem from the data directory of a member."
	case errors.Is(err, syscall.EROFS): // as in the containers of the chart and of Compose
		return done + "A job needs no login, so none was saved. " +
			"To log in, run `kv init ADDRESS -secret FILE` with a writable home directory."
	case err != nil: // the cluster runs, which is all that a job asks for
		return done + fmt.Sprintf("You are not logged in: %v. To log in, run `kv init ADDRESS -secret FILE` with a home directory.", err)
	default:
		return done + fmt.Sprintf("You are logged in as %s. The credentials are in %s\n", firstAdmin, file) + shell
	}
}

// logInAsAdmin returns the file of an admin's login. It makes none that is not needed or cannot be saved: a user has a limited
// number of logins, so a job that runs again and again would end those of people.
func logInAsAdmin(ctx context.Context, cluster *node.Initialized) (file string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	if logins := profile.Logins(); len(logins) > 0 && logins[0].Identity().Name == firstAdmin && accepts(ctx, cluster.Address, logins[0].File) {
		return logins[0].File, nil
	}
	dir, err := profile.MakeLoginDir()
	if err != nil {
		return "", err
	}
	credentials, err := cluster.Login(ctx, firstAdmin)
	if err != nil {
		return "", err
	}
	login, err := profile.SaveLogin(dir, credentials, time.Now())
	if err != nil {
		return "", err
	}
	return login.File, nil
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
