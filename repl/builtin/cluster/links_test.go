//go:build slow

package cluster_test

import (
	"context"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"kv/client"
	"kv/internal/dial"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/repl/builtin/faults"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/shelltest/transcript"
)

// outputOf runs a line that must succeed, and returns what it prints.
func outputOf(t *testing.T, s *script.Session, line string) string {
	t.Helper()
	var out strings.Builder
	s.Out.Out, s.Err.Out = &out, &out
	code, _ := s.Run(t.Context(), line)
	if code != print.ExitOK {
		t.Fatalf("%s: exit code %d\n%s", line, code, &out)
	}
	return out.String()
}

// startThree starts a playground of three voters, of which n1 leads.
func startThree(t *testing.T) *script.Session {
	s := transcript.Start(t, append(table(), command.Group{Title: "Playground", Commands: faults.Commands}), 3)
	outputOf(t, s, "expect health contains '1 more failure tolerated' within 30s")
	return s
}

func TestHealthTriesLinks(t *testing.T) {
	const tolerated, cut = "1 more failure tolerated", "cannot reach the Raft port"
	for setup, c := range map[string]struct {
		want, not string
		within    time.Duration
	}{
		"cut n2 n3":          {"n2 " + cut + " of n3 at ", tolerated, 4 * time.Second},
		"cut n3 n2 -one-way": {"the next failure may stop the cluster", tolerated, 4 * time.Second},
		"delay n2 n3 400ms":  {tolerated, "links", 2 * time.Second},
		"delay n2 n3 1s":     {"a round trip between n2 and n3 takes 2.00 s", cut, 3 * time.Second},
		"drop n2 n3 10":      {tolerated, "links", 4 * time.Second},
		"kill n3":            {"2 of 3 voters", "links", 2 * time.Second},
		"pause n3":           {"2 of 3 voters", "links", 3 * time.Second},
	} {
		t.Run(setup, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				s := startThree(t)
				outputOf(t, s, setup)
				s.Env.Playground = nil // the shell knows no injected fault
				giveTimeout(t, s, 10*time.Second)
				began := time.Now()
				out := outputOf(t, s, "health")
				took := time.Since(began)
				if !strings.Contains(out, c.want) || strings.Contains(out, c.not) || took > c.within {
					t.Errorf("want %q and not %q within %v, got after %v:\n%s", c.want, c.not, c.within, took, out)
				}
			})
		})
	}
}

// giveTimeout does what -timeout does.
func giveTimeout(t *testing.T, s *script.Session, timeout time.Duration) {
	s.Env.Client = s.Env.Client.Clone(client.WithTimeout(timeout))
	t.Cleanup(func() { s.Env.Client.Close() })
}

// startWithSilentLink returns a shell that does not know that the followers n2 and n3 are cut apart.
func startWithSilentLink(t *testing.T) *script.Session {
	s := startThree(t)
	outputOf(t, s, "cut n2 n3")
	s.Env.Playground = nil
	return s
}

func TestCheckOfLinksEndsInTime(t *testing.T) {
	for name, c := range map[string]struct {
		timeout, within time.Duration
		want            string
	}{
		"-timeout 1s": {time.Second, time.Second, "no answer within 0.8 s; in so short a time, kv cannot tell"},
		"no -timeout": {0, 2 * time.Second, "no answer within 1.8 s; in so short a time, kv cannot tell"},
	} {
		t.Run(name, func(t *testing.T) {
			testsched.Virtual(t, func(t *testing.T) {
				s := startWithSilentLink(t)
				giveTimeout(t, s, c.timeout)
				began := time.Now()
				out := outputOf(t, s, "health")
				if took := time.Since(began); !strings.Contains(out, c.want) || took > c.within {
					t.Errorf("want %q within %v, got after %v:\n%s", c.want, c.within, took, out)
				}
			})
		})
	}
}

func TestInterruptedHealthReportsNothing(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		s := startWithSilentLink(t)
		var out strings.Builder
		s.Out.Out = &out
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		if code, _ := s.Run(ctx, "health"); code != print.ExitFailed || out.Len() > 0 {
			t.Errorf("exit code %d, and this report:\n%s", code, &out)
		}
	})
}

func TestHealthSaysThatLinksWereNotChecked(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		s := startWithSilentLink(t)
		var others sync.WaitGroup
		defer others.Wait()
		for range 4 { // as many as a member serves at a time
			others.Go(func() { _, _ = s.Env.Client.CheckLinks(t.Context(), "n2", []string{"n3"}) })
			others.Go(func() { _, _ = s.Env.Client.CheckLinks(t.Context(), "n3", []string{"n2"}) })
		}
		time.Sleep(100 * time.Millisecond)
		const want = "ok       links      the links from n2 and n3 to the other members were not checked"
		out := outputOf(t, s, "health")
		if !strings.Contains(out, want) {
			t.Errorf("want %q, got:\n%s", want, out)
		}
		if !strings.Contains(out, "it is unknown how many more failures are tolerated") {
			t.Errorf("health counts on links that it has not checked:\n%s", out)
		}
	})
}

func TestHealthAdvisesTransferFromFarLeader(t *testing.T) {
	const far = "delay n1 n2 300ms; delay n1 n3 300ms"
	for setup, want := range map[string]bool{
		far:                          true,
		far + "; delay n2 n3 300ms":  false,
		far + "; cut n2 n3":          false,
		far + "; slow-disk n3 700ms": false,
		"delay n1 n2 300ms":          false,
	} {
		t.Run(setup, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				s := startThree(t)
				outputOf(t, s, setup)
				time.Sleep(5 * time.Second) // the leader measures its links
				s.Env.Playground = nil
				out := output(t, s, "health")
				if strings.Contains(out, "`transfer n2`") != want {
					t.Fatalf("want advice: %v, got:\n%s", want, out)
				}
				if !want {
					return
				}
				if !strings.Contains(out, "the leader n1 is far from a majority, but n2 is near one") {
					t.Errorf("the advice lacks its reason:\n%s", out)
				}
				outputOf(t, s, "transfer n2")
				time.Sleep(5 * time.Second)
				out = outputOf(t, s, "health")
				if strings.Contains(out, "transfer") || !strings.Contains(out, "ok       writes") {
					t.Errorf("after the transfer:\n%s", out)
				}
			})
		})
	}
}

// bridge is the network of a container. The Raft ports of all containers are at 10.0.0.1. Once it is closed, the
// container's loopback is its own.
type bridge struct {
	dial.Network
	closed *atomic.Bool
}

func (b bridge) Dial(ctx context.Context, address string) (net.Conn, error) {
	port, isRaft := strings.CutPrefix(address, "10.0.0.1:")
	switch {
	case isRaft:
		return b.Network.Dial(ctx, "127.0.0.1:"+port)
	case b.closed.Load():
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	}
	return b.Network.Dial(ctx, address)
}

func TestPublishedClientPortsAreNotTried(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		var closed atomic.Bool
		c := startSecured(t, 3, func(cfg *node.Config) {
			cfg.AdvertiseRaft, cfg.Network = "10.0.0.1", bridge{cfg.Network, &closed}
		})
		closed.Store(true)
		out := outputOf(t, c.admin, "health")
		if strings.Contains(out, "links") || !strings.Contains(out, "1 more failure tolerated") {
			t.Errorf("health says:\n%s", out)
		}
	})
}

func TestLinksAreNotTriedWhileMessagesAreHeld(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		s := startThree(t)
		outputOf(t, s, "cut n2 n3; hold")
		checks := check(s.Env.Client.CheckLinks(t.Context(), "n2", []string{"n3", "n9"}))
		if len(checks) != 1 || !checks[0].GetClientPort() || checks[0].GetFailure() != "" {
			t.Errorf("n2 has tried %v, want only the client port of n3", checks)
		}
	})
}

// firewall is the network of a node that is refused at one address.
type firewall struct {
	dial.Network
	closed *atomic.Value
}

func (f firewall) Dial(ctx context.Context, address string) (net.Conn, error) {
	if f.closed.Load() == address {
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	}
	return f.Network.Dial(ctx, address)
}

func TestHealthNamesClosedPort(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		var closed atomic.Value
		c := startSecured(t, 3, func(cfg *node.Config) {
			if cfg.Name == "n2" {
				cfg.Network = firewall{cfg.Network, &closed}
			}
		})
		for port, address := range map[string]string{
			"Raft": c.Nodes[2].RaftAddress(), "client": c.Nodes[2].KVAddress(),
		} {
			closed.Store(address)
			out := outputOf(t, c.admin, "health")
			want := "n2 cannot reach the " + port + " port of n3 at " + address + ": connection refused"
			if !strings.Contains(out, want) || strings.Count(out, "cannot reach") != 1 {
				t.Errorf("want only %q, got:\n%s", want, out)
			}
			if strings.Contains(out, "1 more failure tolerated") != (port == "client") {
				t.Errorf("with a closed %s port, health says:\n%s", port, out)
			}
		}
	})
}
