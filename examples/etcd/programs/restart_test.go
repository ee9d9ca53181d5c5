package programs

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/client/v3/naming/endpoints"
	"go.etcd.io/etcd/client/v3/naming/resolver"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
)

var changes = flag.Int("changes", 120_000, "the `number` of changes to other keys before the restart")

// etcd's gRPC resolver, a candidate of an election and a plain watch wait while kv compacts their revisions, and while
// its members restart. Then each must notice its change.
func TestRollingRestart(t *testing.T) {
	c, ctx := newCluster(t, false), t.Context()
	etcd := c.connect(clientv3.Config{Endpoints: c.addresses})

	registry, err := endpoints.NewManager(etcd, "services/greeter")
	require.NoError(t, err)
	require.NoError(t, registry.AddEndpoint(ctx, "services/greeter/old", serve(t, "old")))
	builder, err := resolver.NewBuilder(etcd)
	require.NoError(t, err)
	conn, err := grpc.NewClient("etcd:///services/greeter",
		grpc.WithResolvers(builder), grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	defer conn.Close()
	reach := func(server string) {
		c.await("the "+server+" server", func(ctx context.Context) error {
			_, err := healthpb.NewHealthClient(conn).Check(ctx, &healthpb.HealthCheckRequest{Service: server})
			return err
		})
	}
	reach("old")

	leader, candidate, elected := election(t, etcd), election(t, etcd), make(chan error, 1)
	require.NoError(t, leader.Campaign(ctx, "first"))
	go func() { elected <- candidate.Campaign(ctx, "second") }()
	c.await("the watches of the resolver and of the candidate", func(context.Context) error {
		if n := c.status(0).Watches + c.status(1).Watches + c.status(2).Watches; n != 2 {
			return fmt.Errorf("there are %d", n)
		}
		return nil
	})

	// etcd's client will resume this watch at the revision of the put.
	put, err := etcd.Put(ctx, "setting", "old")
	require.NoError(t, err)
	setting := etcd.Watch(ctx, "setting", clientv3.WithCreatedNotify())
	<-setting

	churn(c, etcd, put.Header.Revision)
	c.kv("snapshot n2") // so n2 restarts from a snapshot with compacted history
	c.restartEach()

	assert.Empty(t, elected, "the candidate has stopped waiting")
	require.NoError(t, leader.Resign(ctx))
	assert.NoError(t, receive(t, elected))

	_, err = etcd.Put(ctx, "setting", "new")
	require.NoError(t, err)
	for value := ""; value != "new"; {
		resp := receive(t, setting)
		require.NoError(t, resp.Err())
		value = string(resp.Events[len(resp.Events)-1].Kv.Value)
	}

	require.NoError(t, registry.AddEndpoint(ctx, "services/greeter/new", serve(t, "new")))
	require.NoError(t, registry.DeleteEndpoint(ctx, "services/greeter/old"))
	reach("new")
}

// churn writes and deletes keys on both sides of the watched ones, until a revision and all its leases' ends are
// compacted.
func churn(c *cluster, etcd *clientv3.Client, revision int64) {
	t, ctx := c.t, c.t.Context()
	neighbors := []string{"election-a/", "elections/", "services/greeted/", "services/greeters/"}
	for _, prefix := range neighbors {
		lease, err := etcd.Grant(ctx, 2)
		require.NoError(t, err)
		_, err = etcd.Put(ctx, prefix+"leased", "", clientv3.WithLease(lease.ID))
		require.NoError(t, err)
	}
	for _, prefix := range neighbors {
		c.await("the end of a lease", func(ctx context.Context) error {
			resp, err := etcd.Get(ctx, prefix+"leased")
			if err == nil && resp.Count > 0 {
				return fmt.Errorf("%s still has its key", prefix)
			} else if err == nil {
				revision = resp.Header.Revision
			}
			return err
		})
	}
	const batch = 100
	for round := range *changes / (2 * batch) {
		prefix := fmt.Sprintf("%s%d/", neighbors[round%len(neighbors)], round)
		var puts []clientv3.Op
		for i := range batch {
			puts = append(puts, clientv3.OpPut(fmt.Sprint(prefix, i), "value"))
		}
		_, err := etcd.Txn(ctx).Then(puts...).Commit()
		require.NoError(t, err)
		_, err = etcd.Delete(ctx, prefix, clientv3.WithPrefix())
		require.NoError(t, err)
	}
	for i := range c.members {
		c.await("the compaction", func(context.Context) error {
			if oldest := c.status(i).Oldest; oldest <= revision {
				return fmt.Errorf("the history begins at revision %d", oldest)
			}
			return nil
		})
	}
}

type status struct {
	Watches int
	Oldest  int64 `json:"oldest_revision"`
}

func (c *cluster) status(member int) (s status) {
	require.NoError(c.t, json.Unmarshal([]byte(c.kv(fmt.Sprintf("status n%d -o json", member+1))), &s))
	return s
}

// serve starts a gRPC server that knows only the health of a service with its name.
func serve(t *testing.T, name string) endpoints.Endpoint {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	server, checks := grpc.NewServer(), health.NewServer()
	checks.SetServingStatus(name, healthpb.HealthCheckResponse_SERVING)
	healthpb.RegisterHealthServer(server, checks)
	go server.Serve(l)
	t.Cleanup(server.Stop)
	return endpoints.Endpoint{Addr: l.Addr().String()}
}

func election(t *testing.T, etcd *clientv3.Client) *concurrency.Election {
	session, err := concurrency.NewSession(etcd)
	require.NoError(t, err)
	return concurrency.NewElection(session, "election")
}

func receive[T any](t *testing.T, from <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-from:
	case <-time.After(timeout):
		t.Fatal("nothing has arrived")
	}
	return value
}
