//go:build slow

package cluster_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/client"
	"kv/node/nodetest/testcluster"
	"kv/node/nodetest/testsched"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/syntax"
)

// This file tests `backup -stale` and `export -stale` at the last of three members.

// createWithKey creates a cluster that n1 leads, and whose members have all applied the key color.
func (s *site) createWithKey() {
	// Syncs take time, as on a real disk. So a leader that hands over has stopped before it can store further entries.
	s.disk = s.disk.Before(func(op storage.DiskOp) error {
		if op.Kind == storage.Sync {
			time.Sleep(5 * time.Millisecond)
		}
		return nil
	})
	s.create(addresses(1, 2, 3))
	s.putEverywhere("blue")
}

func (s *site) putEverywhere(color string) {
	shell := s.shell(addresses(1))
	s.expect(shell, "expect leader == n1; put color "+color, print.ExitOK)
	s.expect(shell, "expect get color -all == "+color, print.ExitOK)
}

// shutDown stops a node as Ctrl-C does. A leader first hands over, so its successor begins a term.
func (s *site) shutDown(i int) {
	ctx, cancel := context.WithTimeout(s.Context(), 10*time.Second)
	defer cancel()
	s.nodes[i].Stop(ctx)
}

// awaitLeaderless waits until a member names no leader, and returns its status.
func (s *site) awaitLeaderless(i int) client.Status {
	s.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(time.Second) {
		status, err := s.asMember(i).Env.Client.Status(s.Context(), "")
		if err == nil && status.Leader.Name == "" && status.Role != client.RoleLeader {
			return status
		}
		if time.Now().After(end) {
			s.Fatalf("n%d names the leader %q: %v", i, status.Leader.Name, err)
		}
	}
}

// asMember opens a shell with a member's own credentials, which also work after its restart.
func (s *site) asMember(i int) *script.Session {
	return s.shell(addresses(i), client.WithCredentials(s.nodes[i].CredentialsFile()))
}

// leaveStartOfTerm leaves n3 alone, with the start of a term as its only unapplied entries.
func (s *site) leaveStartOfTerm() {
	s.Helper()
	s.shutDown(2)
	s.shutDown(1)
	if status := s.awaitLeaderless(3); status.AppliedIndex == status.LastLogIndex {
		s.Fatal("n3 has applied its whole log")
	}
}

// saveStale runs both commands once, and passes on what each has printed and saved. saved is nil if there is no file.
func (s *site) saveStale(shell *script.Session, flags string, verify func(printed string, saved []byte)) {
	for _, command := range []string{"backup", "export"} {
		file := filepath.Join(s.TempDir(), "keys.json")
		printed := output(s.T, shell, command+" "+syntax.Quote(file)+" -stale "+flags)
		saved, _ := os.ReadFile(file)
		verify(command+": "+printed, saved)
	}
}

func (s *site) expectSaved(shell *script.Session, flags, color string) {
	s.saveStale(shell, flags, func(printed string, saved []byte) {
		if !strings.Contains(string(saved), `"`+color+`"`) || !strings.Contains(printed, "may be old") {
			s.Errorf("want a file with %s, and a warning of an old state. %s%s", color, printed, saved)
		}
	})
}

func (s *site) expectRefused(shell *script.Session) {
	s.saveStale(shell, "", func(printed string, saved []byte) {
		if saved != nil || !strings.Contains(printed, "so the file may lack keys") {
			s.Errorf("want a refusal, and no file. %s%s", printed, saved)
		}
	})
}

func TestStaleBackupAfterEachOrderOfStopsAndKills(t *testing.T) {
	t.Parallel()
	ends := map[string]func(*site, int){"stop": (*site).shutDown, "kill": func(s *site, i int) { s.stop(i) }}
	for order, n := range map[string]struct{ first, second, survivor int }{
		"follower, leader": {2, 1, 3},
		"leader, follower": {1, 2, 3},
		"both followers":   {2, 3, 1},
	} {
		for first, endFirst := range ends {
			for second, endSecond := range ends {
				t.Run(order+": "+first+", "+second, func(t *testing.T) {
					openAndSecured(t, func(s *site) {
						s.createWithKey()
						endFirst(s, n.first)
						endSecond(s, n.second)
						s.awaitLeaderless(n.survivor)
						s.expectSaved(s.shell(addresses(n.survivor)), "", "blue")
					})
				})
			}
		}
	}
}

func TestStaleBackupAfterASnapshotAndARestart(t *testing.T) {
	openAndSecured(t, func(s *site) {
		s.createWithKey()
		s.putEverywhere("red")
		s.expect(s.shell(addresses(3)), "snapshot n3", print.ExitOK)
		s.leaveStartOfTerm()
		s.expectSaved(s.shell(addresses(3)), "", "red")
		s.expectSaved(s.shell(addresses(3)), "-at n3 -rev 2", "blue")

		s.stop(3)
		s.start(addresses(1, 2, 3), 3)
		s.awaitLeaderless(3)
		s.expectRefused(s.asMember(3))
	})
}

func TestStaleBackupRefusesAnUnconfirmedWrite(t *testing.T) {
	openAndSecured(t, func(s *site) {
		s.createWithKey()
		shell := s.shell(addresses(1))
		s.stop(2, 3)
		s.expect(shell, "put color red", print.ExitUnknown)
		s.awaitLeaderless(1)
		s.expectRefused(shell)
	})
}

// n3 has stored the put, but n1 dies before it can say that the put is committed.
func TestStaleBackupRefusesAConfirmedWriteThatIsNotApplied(t *testing.T) {
	openAndSecured(t, func(s *site) {
		s.createWithKey()
		s.stop(2)
		s.expect(s.shell(addresses(1)), "put color red", print.ExitOK)
		s.stop(1)
		s.awaitLeaderless(3)
		s.expectRefused(s.shell(addresses(3)))
	})
}

func TestStaleBackupNeedsToSeeAllUnappliedEntries(t *testing.T) {
	openAndSecured(t, func(s *site) {
		s.createWithKey()
		reader := ""
		if s.secret != "" {
			admin := s.shell(addresses(1)).Env.Client
			check(0, admin.AddUser(s.Context(), "reader", client.Grants{Read: []string{""}}))
			token := check(admin.CreateToken(s.Context(), client.TokenRequest{User: "reader"}))
			reader = testcluster.Login(s.T, admin.Addresses(), token).File
		}
		s.putEverywhere("red") // afterwards, n3 also knows the user
		s.leaveStartOfTerm()
		s.expectSaved(s.shell(addresses(3)), "", "red")
		hiding := client.WithDialOptions(testsched.DialOption(s.T), grpc.WithChainUnaryInterceptor(hideFirstEntry))
		s.expectRefused(s.shell(addresses(3), hiding))
		if reader != "" {
			shell := s.shell(addresses(3), client.WithCredentials(reader))
			s.expect(shell, "get color -stale", print.ExitOK, "red")
			s.expectRefused(shell)
		}
	})
}

// hideFirstEntry shortens a member's log, as the member does if it has more entries than fit in one answer.
func hideFirstEntry(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn,
	call grpc.UnaryInvoker, options ...grpc.CallOption) error {
	err := call(ctx, method, req, reply, conn, options...)
	if log, ok := reply.(*kvv1.LogEntriesResponse); ok && err == nil {
		log.Entries = log.Entries[1:]
	}
	return err
}
