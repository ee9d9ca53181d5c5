//go:build slow

package peers_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"kv/node"
	"kv/node/nodetest/testsched"

	kvv1 "kv/proto/kv/v1"
)

func TestMain(m *testing.M) {
	testsched.UseMemoryDir()
	testsched.SkipSyncs()
	m.Run()
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// within returns a context that only a failing test outlasts.
func within(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// open starts an empty node at the client port 8080 + number.
func open(t *testing.T, number int, cfg node.Config) *node.Node {
	cfg.Name, cfg.KVPort, cfg.RaftPort = fmt.Sprint("n", number), 8080+number, 9090+number
	cfg.DataDir, cfg.SegmentBytes, cfg.Network = t.TempDir(), 1<<20, testsched.TCP(t).Network
	n, err := node.Open(cfg)
	check(t, err)
	t.Cleanup(n.Kill)
	return n
}

var three = []string{"localhost:8081", "localhost:8082", "localhost:8083"}

// An old answer of DNS may lead to a member of another cluster, which is open or has the same secret.
func TestWhomAnEmptyNodeAsks(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		advertise string
		peers     []string
		joins     bool
	}{
		"it advertises the listed address": {joins: true},
		"it has the same peers":            {advertise: "127.0.0.1:8084", peers: three, joins: true},
		"it is a stranger":                 {advertise: "127.0.0.1:8084"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				member := node.Config{
					Name: "n2", DataDir: t.TempDir(), KVPort: 8082, RaftPort: 9092, Bootstrap: true,
					SegmentBytes: 1 << 20, Network: testsched.TCP(t).Network,
				}
				n, err := node.Open(member)
				check(t, err)
				n.Kill()
				member.Advertise, member.Peers, member.Bootstrap = c.advertise, c.peers, false
				n, err = node.Open(member)
				check(t, err)
				defer n.Kill()

				empty := open(t, 1, node.Config{Peers: three})
				joined := empty.AwaitVoter(within(t)) == nil
				if why := empty.Ready(within(t)); joined != c.joins || !joined && !strings.Contains(why.Error(), "advertises 127.0.0.1:8084") {
					t.Errorf("it has joined: %t, and /readyz says: %v", joined, why)
				}
			})
		})
	}
}

// The log that a node receives has its predecessor as a voter, under the same name.
func TestSuccessorAwaitsItsOwnVote(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		cfg := node.Config{Peers: three}
		open(t, 1, cfg)
		open(t, 2, cfg)
		old := open(t, 3, cfg)
		_, err := node.Init{Addresses: three[:1], Network: testsched.TCP(t).Network}.Run(within(t))
		check(t, err)
		check(t, old.AwaitVoter(within(t)))
		conn, err := grpc.NewClient("passthrough:///127.0.0.1:8081", grpc.WithTransportCredentials(insecure.NewCredentials()), testsched.DialOption(t))
		check(t, err)
		defer conn.Close()
		for range 100 { // more than one message has
			_, err := kvv1.NewKVClient(conn).Put(within(t), &kvv1.PutRequest{Key: []byte("k"), Value: make([]byte, 32<<10)})
			check(t, err)
		}
		old.Kill()
		successor := open(t, 3, cfg)
		check(t, successor.AwaitVoter(within(t)))
		check(t, successor.Ready(within(t)))
	})
}
