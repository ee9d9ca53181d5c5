//go:build slow

package cluster_test

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/internal/words"
	"kv/node"
	"kv/node/nodetest/testcluster"
	"kv/node/nodetest/testsched"
	"kv/node/storage"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
)

// site runs the nodes n1, n2, … at the client ports 8081, 8082, … and the Raft ports 9091, 9092, …
type site struct {
	*testing.T
	secret      string // the file; "" in an open cluster
	credentials string // the file of an admin, after init
	dirs        map[int]string
	nodes       map[int]*node.Node
	names       map[int]string // of the nodes that have another name than n1, n2, …
	disk        storage.DiskHook
}

// openAndSecured runs a test twice, in virtual time.
func openAndSecured(t *testing.T, test func(*site)) {
	t.Parallel()
	for name, secure := range map[string]bool{"open": false, "secured": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				s := &site{T: t, dirs: make(map[int]string), nodes: make(map[int]*node.Node)}
				if secure {
					s.secret = testcluster.WriteSecret(t.TempDir())
				}
				test(s)
			})
		})
	}
}

func addresses(numbers ...int) (all []string) {
	for _, i := range numbers {
		all = append(all, fmt.Sprint("127.0.0.1:", 8080+i))
	}
	return all
}

func (s *site) open(i int, cfg node.Config) *node.Node {
	if s.dirs[i] == "" {
		s.dirs[i] = s.TempDir()
	}
	cfg.Name = cmp.Or(s.names[i], fmt.Sprint("n", i))
	cfg.DataDir, cfg.KVPort, cfg.RaftPort = s.dirs[i], 8080+i, 9090+i
	cfg.SegmentBytes, cfg.DiskHook = 1<<20, s.disk
	s.nodes[i] = testcluster.Open(s.T, cfg).Node
	return s.nodes[i]
}

// start starts nodes with -peers.
func (s *site) start(peers []string, numbers ...int) {
	for _, i := range numbers {
		s.open(i, node.Config{Peers: peers, SecretFile: s.secret})
	}
}

func (s *site) stop(numbers ...int) {
	for _, i := range numbers {
		s.nodes[i].Kill()
	}
}

// wipe stops nodes, and gives them empty disks.
func (s *site) wipe(numbers ...int) {
	s.stop(numbers...)
	for _, i := range numbers {
		delete(s.dirs, i)
	}
}

// create starts n1, n2 and n3, runs `kv init`, and returns when all three vote.
func (s *site) create(peers []string) {
	s.start(peers, 1, 2, 3)
	run := node.Init{Addresses: addresses(1), SecretFile: s.secret, Network: testsched.TCP(s.T).Network}
	cluster := check(run.Run(s.Context()))
	for _, n := range s.nodes {
		check(0, n.AwaitVoter(s.Context()))
	}
	if s.secret != "" {
		s.credentials = filepath.Join(s.TempDir(), "admin.pem")
		check(0, check(cluster.Login(s.Context(), "admin")).Write(s.credentials, time.Now()))
	}
	s.expect(s.shell(addresses(1)), "health", print.ExitOK)
}

// recoverFrom stops all nodes, and runs `kv recover` for one.
func (s *site) recoverFrom(i int) {
	s.stop(1, 2, 3)
	r := check(node.Config{DataDir: s.dirs[i], Network: testsched.TCP(s.T).Network}.OpenRecovery(s.Context()))
	check(0, r.Run())
	check(0, r.Close())
}

func (s *site) shell(addresses []string, options ...client.Option) *script.Session {
	common := []client.Option{client.WithCredentials(s.credentials), client.WithDialOptions(testsched.DialOption(s.T))}
	c := check(client.Dial(addresses, append(common, options...)...))
	s.Cleanup(func() { c.Close() })
	shell := script.New(&command.Env{Client: c, Host: &command.Host{}}, table(),
		&print.Printer{Out: io.Discard, Format: print.Table}, &print.Printer{Out: io.Discard, Format: print.Table})
	s.Cleanup(shell.Close)
	return shell
}

// expect repeats a command until it has an exit code and prints all texts. It returns what the command has printed.
func (s *site) expect(shell *script.Session, line string, code int, texts ...string) string {
	s.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(time.Second) {
		var out strings.Builder
		shell.Out.Out, shell.Err.Out = &out, &out
		got, _ := shell.Run(s.Context(), line)
		isMissing := func(text string) bool { return !strings.Contains(out.String(), text) }
		if got == code && !slices.ContainsFunc(texts, isMissing) {
			return out.String()
		}
		if time.Now().After(end) {
			s.Fatalf("%s: want exit code %d and %q, got %d and:\n%s", line, code, texts, got, &out)
		}
	}
}

func (s *site) lacks(output string, texts ...string) {
	s.Helper()
	for _, text := range texts {
		if strings.Contains(output, text) {
			s.Errorf("the output has %q:\n%s", text, output)
		}
	}
}

var three = addresses(1, 2, 3)

func TestMajorityReturnsEmpty(t *testing.T) {
	openAndSecured(t, func(s *site) {
		s.create(three)
		s.wipe(2, 3)
		s.start(three, 2)
		out := s.expect(s.shell(addresses(1)), "health", print.ExitNoQuorum, "has lost its data", "Bring back")
		s.lacks(out, "kv recover") // n3 is only down, as far as anyone knows
		s.lacks(s.expect(s.shell(addresses(2)), "get k", print.ExitFailed, "has a leader and a majority"), "kv recover")

		s.start(three, 3)
		lost := []string{"1 of 3 voters", "n2, n3 have lost their data", "`kv recover` on the data directory of n1"}
		out = s.expect(s.shell(addresses(1)), "health", print.ExitNoQuorum, lost...)
		s.lacks(out, "Wait for the election", "network", "Start it")
		s.lacks(s.expect(s.shell(addresses(2)), "get k", print.ExitFailed, "(n2, n3)", "`kv recover`"), "kv init")
		s.lacks(s.expect(s.shell(three), "get k", print.ExitNoQuorum, "nodes have no data"), "Wait for the election")

		s.stop(1) // after a restart, it knows neither the users nor the others' client addresses
		s.start(three, 1)
		if s.secret != "" {
			s.expect(s.shell(addresses(1)), "health", print.ExitNoQuorum, "member.pem")
		}
		s.credentials = s.nodes[1].CredentialsFile()
		s.expect(s.shell(addresses(1)), "health", print.ExitNoQuorum, lost...)
		s.expect(s.shell(addresses(2)), "get k", print.ExitFailed, "(n2, n3)", "`kv recover`")
	})
}

func TestAdviceBeforeInit(t *testing.T) {
	openAndSecured(t, func(s *site) {
		s.start(three, 1, 2, 3)
		shells := []*script.Session{s.shell(three)}
		if s.secret != "" {
			shells = append(shells, s.shell(three, client.WithTLS(check(node.SecretTLS(s.secret)))))
		}
		for _, shell := range shells {
			s.lacks(s.expect(shell, "get k", print.ExitFailed, "`kv init 127.0.0.1:", "-from BACKUP"), "join ADDRESS")
		}
	})
}

func TestClientAtRaftPort(t *testing.T) {
	openAndSecured(t, func(s *site) {
		s.create(three)
		s.open(4, node.Config{Peers: addresses(4, 5), SecretFile: s.secret}) // it has no cluster
		for _, credentials := range []string{s.credentials, ""} {
			for _, i := range []int{1, 4} {
				shell := s.shell([]string{fmt.Sprint("127.0.0.1:", 9090+i)}, client.WithCredentials(credentials))
				s.expect(shell, "get k", print.ExitFailed, fmt.Sprint("is the Raft port; clients use ", 8080+i))
			}
		}
		raftPort := []string{"127.0.0.1:9091"}
		run := node.Init{Addresses: raftPort, SecretFile: s.secret, Network: testsched.TCP(s.T).Network}
		if _, err := run.Run(s.Context()); err == nil || !strings.Contains(err.Error(), "clients use 8081") {
			s.Errorf("kv init: %v", err)
		}
	})
}

func TestLoginWithoutCertificate(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := &site{T: t, dirs: make(map[int]string), nodes: make(map[int]*node.Node)}
		s.open(1, node.Config{Bootstrap: true, Secure: true})
		password, anyServer := client.WithEtcd("alice", "secret"), client.WithTLS(&tls.Config{InsecureSkipVerify: true})
		s.expect(s.shell(addresses(1), password), "get k", print.ExitFailed, "kv has no passwords", "kv login")
		overTLS := s.shell(addresses(1), password, anyServer)
		s.expect(overTLS, "get k", print.ExitFailed, "kv has no passwords", "kv user add")
	})
}

// With -join, an empty node cannot replace its member, and a secured one has no certificate.
func TestMajorityReturnsEmptyWithJoin(t *testing.T) {
	openAndSecured(t, func(s *site) {
		s.credentials = s.open(1, node.Config{Bootstrap: true, Secure: s.secret != ""}).CredentialsFile()
		shell := s.shell(addresses(1))
		configs := make(map[int]node.Config)
		for i := 2; i <= 3; i++ {
			if s.secret != "" {
				configs[i] = node.Config{Token: check(shell.Env.Client.CreateToken(s.Context(), client.TokenRequest{}))}
			}
			n := s.open(i, configs[i])
			check(0, errors.Join(n.Join(s.Context(), addresses(1)), n.AwaitVoter(s.Context())))
		}
		s.expect(shell, "health", print.ExitOK, "3 of 3 voters")
		s.wipe(3)
		s.open(3, configs[3])
		s.lacks(s.expect(shell, "health", print.ExitOK, "has lost its data", "`remove n3`"), "kv recover")
		s.wipe(2)
		s.open(2, configs[2])
		s.expect(shell, "health", print.ExitNoQuorum, "n2, n3 have lost their data", "`kv recover`")
	})
}

func TestShellOutlivesRecovery(t *testing.T) {
	openAndSecured(t, func(s *site) {
		s.create(three)
		shell := s.shell(addresses(1))
		s.expect(shell, "put k v", print.ExitOK)
		s.recoverFrom(1)
		s.start(three, 1)
		for _, line := range []string{"get k", "put k w"} {
			s.lacks(s.expect(shell, line, print.ExitFailed, "the cluster was replaced"), "Check the addresses")
		}
	})
}

func TestOtherClusterAtListedAddress(t *testing.T) {
	openAndSecured(t, func(s *site) {
		s.create(three)
		for i := 1; i <= 3; i++ {
			s.stop(i)
			s.start(addresses(1, 2, 3, 4), i)
		}
		shell := s.shell(addresses(1))
		others := []node.Config{
			{Bootstrap: true}, {Bootstrap: true, Secure: true}, {Peers: addresses(4), SecretFile: s.secret},
		}
		for _, other := range others {
			s.expect(shell, "health", print.ExitOK, "3 of 3 voters")
			s.stop(1, 2, 3) // their leader would invite an empty node
			s.open(4, other)
			if !other.Bootstrap {
				run := node.Init{Addresses: addresses(4), SecretFile: s.secret, Network: testsched.TCP(s.T).Network}
				check(run.Run(s.Context()))
			}
			s.start(addresses(1, 2, 3, 4), 1, 2, 3)
			s.expect(shell, "health", print.ExitFailed, "another cluster", "127.0.0.1:8084", "Keep the data of both")
			s.wipe(4)
		}
	})
}

// The other cluster may be the successor of this one, or a mistake. Both may have data that is nowhere else.
func TestOtherClusterAtMembersAddress(t *testing.T) {
	openAndSecured(t, func(s *site) {
		s.create(three)
		s.wipe(3)
		s.open(3, node.Config{Bootstrap: true, Secure: s.secret != ""})
		out := s.expect(s.shell(addresses(1)), "health", print.ExitFailed, "127.0.0.1:8083", "Keep the data of both")
		s.lacks(out, "Start it", "`remove", "new data directory")
	})
}

func TestListIsNoMajority(t *testing.T) {
	openAndSecured(t, func(s *site) {
		s.create(addresses(1))
		advice := "-peers " + words.ShellWord(strings.Join(three, ","))
		s.expect(s.shell(addresses(1)), "health", print.ExitOK, "lists 1 of 3 voters", advice)
		for i := 1; i <= 3; i++ {
			s.stop(i)
			s.start([]string{"localhost:8081", "localhost:8082"}, i)
		}
		s.lacks(s.expect(s.shell(addresses(1)), "health", print.ExitOK, "3 of 3 voters"), "-peers")
	})
}

// TestANameWins: members whose names look like a role or like the port of another member.
func TestANameWins(t *testing.T) {
	openAndSecured(t, func(s *site) {
		s.names = map[int]string{1: "8083", 2: "leader", 3: "follower"}
		s.create(three)
		shell := s.shell(addresses(1))
		s.expect(shell, "transfer 8083", print.ExitOK, "127.0.0.1:8081")
		s.expect(shell, "status leader", print.ExitOK, "127.0.0.1:8082")
		s.expect(shell, "status 8083", print.ExitOK, "127.0.0.1:8081")
		s.expect(shell, "status follower", print.ExitOK, "127.0.0.1:8083")
		s.expect(shell, "ping 8082", print.ExitOK, "leader")
		s.expect(shell, "remove follower", print.ExitOK, "follower is no longer a member")
	})
}

// TestOnlyLearnerIsLeft: `health` at a learner names the way on, in case that the voters are lost.
func TestOnlyLearnerIsLeft(t *testing.T) {
	openAndSecured(t, func(s *site) {
		s.create(addresses(1, 2, 3))
		shell := s.shell(addresses(3))
		s.expect(shell, "demote n3 -y; expect status n3 contains learner within 30s", print.ExitOK)
		s.stop(1, 2)
		s.expect(shell, "health", print.ExitNoQuorum, "stop n3, and run `kv recover`")
	})
}
