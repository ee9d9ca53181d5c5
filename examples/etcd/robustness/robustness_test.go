// Package robustness runs the traffic and the validation of etcd's robustness tests on a playground under `chaos`.
//
// To see the validation fail, plant a bug:
//
//	KV_PLANTED=unconfirmed-reads make etcd-robustness FLAGS='-tags planted'
package robustness

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/tests/v3/framework/e2e"
	recording "go.etcd.io/etcd/tests/v3/robustness/client"
	"go.etcd.io/etcd/tests/v3/robustness/identity"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
	"go.etcd.io/etcd/tests/v3/robustness/validate"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest"
	"google.golang.org/grpc"

	"kv/client"
	"kv/node"
	"kv/node/playground"
	"kv/repl"
	"kv/repl/print"
)

var chaosFlags = flag.String("chaos", "-for 15s", "`flags` of the chaos command")

func TestRobustness(t *testing.T) {
	// With etcd's 200 ms, a slow disk leaves a hundred concurrent writes without a result, too many to linearize.
	traffic.RequestTimeout = 3 * time.Second
	for name, kind := range map[string]traffic.Traffic{
		"EtcdPut":                traffic.EtcdPut,
		"EtcdPutDeleteLease":     traffic.EtcdPutDeleteLease,
		"Kubernetes":             traffic.Kubernetes,
		"KubernetesCreateDelete": traffic.KubernetesCreateDelete,
	} {
		t.Run(name, func(t *testing.T) {
			logger, log := zaptest.NewLogger(t), &raftLog{entries: map[position]entry{}}
			cluster, err := playground.Open(t.Context(), playground.Config{FreePorts: true, Tune: func(c *node.Config) {
				c.HeartbeatTimeout, c.ElectionTimeout = 250*time.Millisecond, 250*time.Millisecond
				c.DialOptions = append(c.DialOptions, grpc.WithChainStreamInterceptor(log.intercept))
			}})
			require.NoError(t, err)
			defer cluster.Close()

			reports := runTraffic(t, logger, cluster, kind)
			cfg := validate.Config{ExpectRevisionUnique: kind.ExpectUniqueRevision()}
			result := validate.ValidateAndReturnVisualize(logger, cfg, reports, log.requests(t), 2*time.Minute)
			require.NoError(t, result.Error())
			require.Equal(t, validate.Success, result.Watch.Status, "the watches were not validated")
		})
	}
}

// runTraffic runs clients, and a watch of all keys on each member, until chaos ends. It returns what they recorded.
func runTraffic(t *testing.T, logger *zap.Logger, cluster *playground.Cluster, kind traffic.Traffic) []report.ClientReport {
	ctx, members := t.Context(), new(e2e.EtcdProcessCluster)
	for _, address := range cluster.Addresses() {
		members.Procs = append(members.Procs, member{address: address})
	}
	ids, began := identity.NewIDProvider(), time.Now()
	clients, watchers := recording.NewSet(ids, began), recording.NewSet(ids, began)
	defer clients.Close()
	defer watchers.Close()

	lastRevision, watched := make(chan int64, 1), make(chan error, 1)
	defer close(lastRevision)
	go func() {
		watched <- recording.CollectClusterWatchEvents(ctx, recording.CollectClusterWatchEventsParam{
			Lg: zap.NewNop(), Endpoints: members.EndpointsGRPC(), MaxRevisionChan: lastRevision, ClientSet: watchers,
		})
	}()
	healed := make(chan report.FailpointInjection, 1)
	go func() {
		time.Sleep(time.Second) // SimulateTraffic requires a minimum rate before the first fault
		start := time.Since(began)
		assert.NoError(t, chaos(t, cluster))
		healed <- report.FailpointInjection{Start: start, End: time.Since(began)}
	}()

	profile := traffic.Profile{KeyValue: &traffic.KeyValueMedium, Watch: &traffic.WatchDefault, Compaction: &traffic.CompactionDefault}
	reports := traffic.SimulateTraffic(ctx, t, logger, members, profile, kind, healed, clients)
	lastRevision <- report.OperationsMaxRevision(reports)
	select {
	case err := <-watched:
		require.NoError(t, err)
	case <-time.After(time.Minute):
		t.Fatal("a watch did not reach the last revision")
	}
	assert.NoError(t, recording.CheckEndOfTestHashKV(ctx, members))
	t.Logf("watches of all keys: %+v", traffic.CalculateWatchStats(watchers.Reports(), 0, time.Since(began)))
	return slices.Concat(reports, watchers.Reports())
}

// chaos runs the shell's command. Its own load only reads, because etcd's model has to explain every revision.
func chaos(t *testing.T, cluster *playground.Cluster) error {
	c, err := client.Dial(cluster.Addresses())
	if err != nil {
		return err
	}
	defer c.Close()
	shell := repl.New(repl.Config{Client: c, Playground: cluster, Out: t.Output(), Err: t.Output(), Format: print.Table})
	defer shell.Close()
	if code, _ := shell.Run(t.Context(), "chaos -mix get=100 -rate 50 "+*chaosFlags); code != 0 {
		return fmt.Errorf("chaos exited with code %d", code)
	}
	return nil
}

// member presents a node as a process of etcd. Only its address is used.
type member struct {
	e2e.EtcdProcess
	address string
}

func (m member) EndpointsGRPC() []string { return []string{m.address} }
