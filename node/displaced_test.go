package node_test

import (
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"kv/node"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

const displacedWarning = "is still a member, although another node has taken its address"

// joinAt adds a voter through n2. It has a name, an empty directory, and the ports of a machine. The result is its log.
func (s *site) joinAt(name, ports string) string {
	cfg, log := s.config(ports), new(machine)
	cfg.Name, cfg.DataDir, cfg.Logger = name, s.dir(name), slog.New(slog.NewTextHandler(log, nil))
	s.must(os.RemoveAll(cfg.DataDir))
	through := []string{s.nodes["n2"].KVAddress()}
	if s.peers {
		cfg.Peers = through
	} else if s.secured {
		cfg.Token = must(whenLed(s.ctx, api(s.T, s.nodes["n2"]).CreateToken, new(kvv1.CreateTokenRequest))).GetToken()
	}
	n := s.open(cfg)
	if !s.peers {
		s.must(n.Join(s.ctx, through))
	}
	s.must(n.AwaitVoter(s.ctx))
	time.Sleep(time.Second) // all learn that the promotion is committed
	return strings.Join(log.logged(s.T), "")
}

// atEachSite runs a test at each kind of site, with three voters of which n1 is down.
func atEachSite(t *testing.T, test func(*site)) {
	t.Parallel()
	for name, kind := range map[string]siteKind{
		"open": {}, "secured": {secured: true}, "secured with peers": {secured: true, peers: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			atSite(t, kind, func(s *site) {
				s.join("n1", "n2", "n3")
				s.lead("n2")
				s.kill("n1")
				test(s)
			})
		})
	}
}

func TestNodeWarnsOfTheMemberWhoseAddressItTakes(t *testing.T) {
	testsched.Slow(t)
	atEachSite(t, func(s *site) {
		log := s.joinAt("n4", "n1")
		if strings.Count(log, displacedWarning) != 1 || !strings.Contains(log, "`kv remove n1`") {
			s.Errorf("n4 does not warn once of n1: %s", log)
		}

		// n4 calls n1 as the leader, but has never known an address of n1.
		s.lead("n4")
		time.Sleep(5 * time.Second)
		status := must(api(s.T, s.nodes["n4"]).Status(s.ctx, new(kvv1.StatusRequest)))
		if unreachable := status.GetUnreachable(); len(unreachable) > 0 {
			s.Errorf("n4 reports the addresses %v", unreachable)
		}

		s.remove("n2", "n1")
		s.kill("n3")
		s.put("n2", "a")
	})
}

func TestReplacementsAndMovesGiveNoWarning(t *testing.T) {
	testsched.Slow(t)
	atEachSite(t, func(s *site) {
		if !s.peers {
			s.remove("n2", "n1")
		}
		logs := s.joinAt("n1", "n1")

		s.kill("n1")
		s.remove("n2", "n1")
		logs += s.joinAt("n4", "n1")

		s.kill("n3")
		moved, log := s.config("n3"), new(machine)
		moved.KVPort, moved.RaftPort, moved.Logger = 8103, 9103, slog.New(slog.NewTextHandler(log, nil))
		awaitMove(s, s.open(moved))
		logs += strings.Join(log.logged(s.T), "") + s.joinAt("n5", "n3")
		if strings.Count(logs, "joined cluster") != 3 || strings.Contains(logs, displacedWarning) {
			s.Errorf("want three joins without a warning: %s", logs)
		}
	})
}

// awaitMove waits until n2 lists a member at its new address.
func awaitMove(s *site, moved *node.Node) {
	await(s.ctx, s.T, "the move", func() bool {
		members := must(api(s.T, s.nodes["n2"]).Members(s.ctx, new(kvv1.MembersRequest)))
		return strings.Contains(members.String(), moved.KVAddress())
	})
}
