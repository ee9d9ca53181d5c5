package transport

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"kv/node/nodetest/testsched"
	"kv/proto/kverr"
)

// configuration gives a transport the addresses of the members.
func configuration(servers map[raft.ServerID]raft.ServerAddress) func(*setup) {
	return func(c *setup) { c.Address = func(id raft.ServerID) raft.ServerAddress { return servers[id] } }
}

// mustConfirm calls b as the member n2 at the address in a's configuration.
func mustConfirm(t *testing.T, a *endpoint, to raft.ServerID) {
	t.Helper()
	if _, err := a.Confirm(t.Context(), to, a.cfg.Address(to), 1); err != nil {
		t.Fatal(err)
	}
}

// A second process of a member is refused with ErrDuplicate as long as the first one responds.
func TestCopiedMemberIsRefused(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		original := mustOpen(t, "n2", nil)
		servers := map[raft.ServerID]raft.ServerAddress{"n2": original.LocalAddr()}
		peer := mustOpen(t, "n1", configuration(servers))
		refused := make(chan error, 10)
		copied := mustOpen(t, "n2", func(c *setup) {
			configuration(servers)(c)
			c.Duplicate = func(err error) { refused <- err }
		})
		mustErrorIs(t, copied.CheckAlone(), kverr.ErrDuplicate)
		for range 2 {
			vote := &raft.RequestVoteRequest{RPCHeader: header("n2"), Term: 2}
			mustErrorIs(t, copied.RequestVote("n1", peer.LocalAddr(), vote, &raft.RequestVoteResponse{}), kverr.ErrDuplicate)
			err := receive(t, refused, "refusal")
			mustErrorIs(t, err, kverr.ErrDuplicate)
			mustContain(t, err.Error(), string(original.LocalAddr()), "copy")
		}
		mustErrorIs(t, copied.AppendEntries("n1", peer.LocalAddr(), appendRequest(), &raft.AppendEntriesResponse{}), kverr.ErrDuplicate)
		if _, err := original.Confirm(t.Context(), "n1", peer.LocalAddr(), 1); err != nil {
			t.Errorf("the original: %v", err)
		}
	})
}

// A copy of a data directory remembers the address that the original advertises. n1 knows the original already.
func TestCopyThatAdvertisesTheSameAddressIsRefused(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		servers := make(map[raft.ServerID]raft.ServerAddress)
		peer, original := mustOpen(t, "n1", configuration(servers)), mustOpen(t, "n2", configuration(servers))
		servers["n1"], servers["n2"] = peer.LocalAddr(), original.LocalAddr()
		mustConfirm(t, original, "n1")
		copied := mustOpen(t, "n2", func(c *setup) { c.Advertise = string(original.LocalAddr()) })
		if _, err := copied.Confirm(t.Context(), "n1", peer.LocalAddr(), 1); !errors.Is(err, kverr.ErrDuplicate) {
			t.Errorf("two processes act as n2: the call of the second one returns %v", err)
		}
	})
}

// A member that was restarted, on the same port or another one, is admitted, and found at its new address by those that it
// has called.
func TestMovedMemberIsAdmitted(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		servers := make(map[raft.ServerID]raft.ServerAddress)
		a := mustOpen(t, "n1", configuration(servers))
		b := mustOpen(t, "n2", configuration(servers))
		servers["n1"], servers["n2"] = a.LocalAddr(), b.LocalAddr()
		if err := b.CheckAlone(); err != nil {
			t.Fatal(err)
		}
		mustConfirm(t, a, "n2")
		mustConfirm(t, b, "n1")
		b.Close()
		moved := mustOpen(t, "n2", configuration(servers))
		if err := moved.CheckAlone(); err != nil {
			t.Fatal(err)
		}
		if _, err := a.Confirm(t.Context(), "n2", servers["n2"], 1); err == nil {
			t.Fatal("the old address still answers")
		}
		if u := a.Unreachable(); len(u) != 1 || u[0].GetName() != "n2" || u[0].GetAddress() != string(servers["n2"]) || !strings.Contains(u[0].GetReason(), "refused") {
			t.Errorf("unreachable: %v", u)
		}
		mustConfirm(t, moved, "n1")
		mustConfirm(t, a, "n2")
		if u := a.Unreachable(); len(u) != 0 {
			t.Errorf("unreachable after the move: %v", u)
		}
	})
}

// Members that have all moved find each other once one of them gets an address.
func TestAllMembersMoved(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		gone := mustListen(t, "127.0.0.1:0")
		nowhere := raft.ServerAddress(gone.Addr().String())
		gone.Close()
		servers := map[raft.ServerID]raft.ServerAddress{"n1": nowhere, "n2": nowhere}
		a, b := mustOpen(t, "n1", configuration(servers)), mustOpen(t, "n2", configuration(servers))
		if err := a.Connect("n2", b.LocalAddr()); err != nil {
			t.Fatal(err)
		}
		mustConfirm(t, a, "n2")
		mustConfirm(t, b, "n1") // which has called it
		mustErrorIs(t, a.Connect("n3", b.LocalAddr()), kverr.ErrWrongReceiver)
	})
}

// A member that runs once is admitted whatever happened to its earlier process, and at its old address.
func TestSoleProcessIsAdmitted(t *testing.T) {
	t.Parallel()
	for name, restart := range map[string]func(t *testing.T, old raft.ServerAddress, change func(*setup)) *endpoint{
		"in place": func(t *testing.T, old raft.ServerAddress, change func(*setup)) *endpoint {
			return mustOpen(t, "n2", func(c *setup) {
				change(c)
				_ = c.Listener.Close()
				c.Listener, c.Advertise = mustListen(t, string(old)), string(old)
			})
		},
		"where its peers cannot reach it": func(t *testing.T, old raft.ServerAddress, change func(*setup)) *endpoint {
			tidy(t, mustListen(t, string(old))) // accepts connections and never answers
			return mustOpen(t, "n2", func(c *setup) {
				change(c)
				c.Advertise = string(old)
			})
		},
		"while another member has its port": func(t *testing.T, old raft.ServerAddress, change func(*setup)) *endpoint {
			mustOpen(t, "n3", func(c *setup) {
				_ = c.Listener.Close()
				c.Listener = mustListen(t, string(old))
			})
			return mustOpen(t, "n2", change)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				servers := make(map[raft.ServerID]raft.ServerAddress)
				change := func(c *setup) {
					configuration(servers)(c)
					c.ElectionTimeout = time.Second
					c.Duplicate = func(err error) { t.Errorf("stopped: %v", err) }
				}
				peer, first := mustOpen(t, "n1", change), mustOpen(t, "n2", change)
				servers["n1"], servers["n2"] = peer.LocalAddr(), first.LocalAddr()
				mustConfirm(t, first, "n1")
				first.Close()
				second := restart(t, first.LocalAddr(), change)
				if err := second.CheckAlone(); err != nil {
					t.Fatal(err)
				}
				calls := func() { waitFor(t, confirms(second, "n1", peer.LocalAddr())) }
				calls()
				// A call that the first process had sent arrives late.
				if err := peer.admitProcess("n2", first.peers.process); err != nil && !errors.Is(err, kverr.ErrDuplicate) {
					t.Fatal(err)
				}
				if err := peer.admitProcess("n2", second.peers.process); err != nil {
					t.Errorf("after a late call: %v", err)
				}
				calls()
			})
		})
	}
}

// A copy that is started while the original does not respond replaces it. The original is refused as long as the copy runs.
func TestCopyReplacesSilentOriginal(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		servers := make(map[raft.ServerID]raft.ServerAddress)
		peer := mustOpen(t, "n1", configuration(servers))
		original := mustOpen(t, "n2", configuration(servers))
		servers["n1"], servers["n2"] = peer.LocalAddr(), original.LocalAddr()
		original.Close() // like a paused process, it does not respond now and calls later
		copied := mustOpen(t, "n2", configuration(servers))
		mustConfirm(t, copied, "n1")
		mustErrorIs(t, peer.admitProcess("n2", original.peers.process), kverr.ErrDuplicate)
		copied.Close()
		if err := peer.admitProcess("n2", original.peers.process); err != nil {
			t.Errorf("after the end of the copy: %v", err)
		}
	})
}

// A node learns, and says, that members of another cluster take it for one of theirs.
func TestCallsOfAnotherCluster(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var log strings.Builder
		lost := mustOpen(t, "n2@new", func(c *setup) { c.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
		for _, tc := range []struct {
			cluster    string
			to         raft.ServerID
			wantedBy   string
			wantLogged bool
		}{
			{"elsewhere", "n3@1", "", false},
			{"elsewhere", "n2@old", "elsewhere", true},
		} {
			other := mustOpen(t, "n1", func(c *setup) { c.ClusterID = tc.cluster })
			_, err := other.Confirm(t.Context(), tc.to, lost.LocalAddr(), 1)
			mustErrorIs(t, err, kverr.ErrClusterMismatch)
			by, _, _ := lost.WantedBy()
			if by != tc.wantedBy || strings.Contains(log.String(), "-bootstrap") != tc.wantLogged {
				t.Errorf("a call for %s: wanted by %q, log %q", tc.to, by, log.String())
			}
		}
		time.Sleep(time.Second)
		_, caller, silence := lost.WantedBy()
		if caller != "n1" || silence.Round(time.Second) != time.Second || !strings.Contains(log.String(), "caller=n1") {
			t.Errorf("the caller is %q, %v ago, log %q", caller, silence, log.String())
		}
		time.Sleep(otherClusterMemory)
		if _, caller, _ := lost.WantedBy(); caller != "" {
			t.Errorf("the caller %q is remembered for more than a minute", caller)
		}
	})
}

// Anybody can call the Raft port of an open cluster, with any text as the name and the cluster.
func TestTextOfAnotherClusterIsBounded(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		lost := mustOpen(t, "n2@new", func(*setup) {})
		for sent, want := range map[string]string{
			"db-1.east_a":             "db-1.east_a",
			"\x1b[2J`rm x`\n\xff":     "??2J?rm?x???",
			strings.Repeat("é", 5000): strings.Repeat("?", 32),
		} {
			lost.noteOtherCluster(sent, sent+"@old", "n2@old")
			if cluster, caller, _ := lost.WantedBy(); caller != want || cluster != want {
				t.Errorf("the caller is %q of cluster %q, want %q", caller, cluster, want)
			}
		}
	})
}
