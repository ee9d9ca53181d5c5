//go:build slow

package metrics

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"os"
	"regexp"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"go.yaml.in/yaml/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"kv/node"
	"kv/node/nodetest/testcluster"
	"kv/node/nodetest/testsched"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
)

func openNode(t *testing.T, bootstrap bool, hook storage.DiskHook) *node.Node {
	t.Helper()
	return open(t, node.Config{Bootstrap: bootstrap, DiskHook: hook})
}

func open(t *testing.T, cfg node.Config) *node.Node {
	t.Helper()
	cfg.Name, cfg.DataDir, cfg.HeartbeatTimeout = "n1", t.TempDir(), 100*time.Millisecond
	if cfg.DiskHook == nil { // only TestHungDisk expects a stall
		cfg.StallTimeout = time.Minute
	}
	for _, l := range []*net.Listener{&cfg.KVListener, &cfg.RaftListener} {
		var err error
		if *l, err = testsched.TCP(t).Listen("127.0.0.1:0"); err != nil {
			t.Fatal(err)
		}
	}
	cfg.Network = testsched.TCP(t).Network
	n, err := node.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.Kill)
	return n
}

// fetch returns the status and the body of a page.
func fetch(t *testing.T, n *node.Node, path string) (int, string) {
	t.Helper()
	w := httptest.NewRecorder()
	current := func() (*node.Node, error) { return n, nil }
	NewServer(current).Handler.ServeHTTP(w, httptest.NewRequest("GET", path, nil))
	body, err := io.ReadAll(w.Result().Body)
	if err != nil {
		t.Fatal(err)
	}
	return w.Code, string(body)
}

func awaitReady(t *testing.T, n *node.Node) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	for n.Ready(ctx) != nil {
		if ctx.Err() != nil {
			t.Fatal("the node does not become ready")
		}
		time.Sleep(time.Millisecond)
	}
	return ctx
}

func connect(t *testing.T, n *node.Node) kvv1.KVClient { return kvv1.NewKVClient(dial(t, n)) }

func dial(t *testing.T, n *node.Node) *grpc.ClientConn {
	t.Helper()
	conn, err := grpc.NewClient("passthrough:///"+n.KVAddress(), grpc.WithTransportCredentials(insecure.NewCredentials()), testsched.DialOption(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

func TestLastBackup(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		n := openNode(t, true, nil)
		ctx := awaitReady(t, n)
		if _, page := fetch(t, n, "/metrics"); strings.Contains(page, "kv_last_backup") {
			t.Error("the metric exists before the first backup")
		}
		time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second)))
		if _, err := kvv1.NewBackupsClient(dial(t, n)).RecordBackup(ctx, &kvv1.RecordBackupRequest{}); err != nil {
			t.Fatal(err)
		}
		want := fmt.Sprintf("\nkv_last_backup_timestamp_seconds %g\n", float64(time.Now().Unix()))
		if _, page := fetch(t, n, "/metrics"); !strings.Contains(page, want) {
			t.Errorf("no %q in\n%s", want, page)
		}
	})
}

func TestValues(t *testing.T) {
	t.Parallel()
	n := openNode(t, true, nil)
	ctx := awaitReady(t, n)
	kv := connect(t, n)
	for _, key := range []string{"secret-a", "secret-b", "secret-b"} {
		if _, err := kv.Put(ctx, &kvv1.PutRequest{Key: []byte(key), Value: []byte("secret-value")}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := kv.Put(ctx, &kvv1.PutRequest{}); err == nil {
		t.Fatal("a put without a key succeeds")
	}
	stream, err := kv.Stream(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if err := stream.Send(&kvv1.StreamRequest{Calls: []*kvv1.Call{{Id: 1, Request: &kvv1.Call_Get{Get: &kvv1.GetRequest{}}}}}); err != nil {
		t.Fatal(err)
	}
	if _, err := stream.Recv(); err != nil {
		t.Fatal(err)
	}
	_, page := fetch(t, n, "/metrics")
	clusterID, _ := n.Cluster()
	for _, line := range []string{
		"kv_raft_is_leader 1", "kv_raft_has_leader 1", "kv_raft_voters 1", "kv_raft_reachable_voters 1", "kv_raft_leader_changes_total 1",
		"kv_keys 2", "kv_connections 1", `kv_requests_total{method="put"} 4`, `kv_request_failures_total{reason="EMPTY_KEY"} 2`,
		`kv_request_failures_total{reason="QUOTA"} 0`, "kv_leases_limit 1e+06",
		"kv_write_duration_seconds_count 3", `kv_write_duration_seconds_bucket{le="+Inf"} 3`,
		`kv_member_info{cluster="kv",cluster_id="` + clusterID + `",member="n1",version="` + node.Version + `"} 1`,
	} {
		if !strings.Contains(page, "\n"+line+"\n") {
			t.Errorf("the metrics lack %s", line)
		}
	}
	if strings.Contains(page, "\nkv_disk_sync_duration_seconds_count 0\n") {
		t.Error("no fsync was measured")
	}
	if strings.Contains(page, "secret") {
		t.Error("the metrics show a key or a value")
	}
	if t.Failed() {
		t.Log(page)
	}
}

func TestProbes(t *testing.T) {
	t.Parallel()
	waiting, leader := openNode(t, false, nil), openNode(t, true, nil)
	awaitReady(t, leader)
	for _, c := range []struct {
		node   *node.Node
		path   string
		status int
		body   string
	}{
		{waiting, "/livez", 200, "ok\n"},
		{waiting, "/readyz", 503, "node \"n1\" does not belong to a cluster yet\n"},
		{leader, "/livez", 200, "ok\n"},
		{leader, "/readyz", 200, "ok\n"},
	} {
		if status, body := fetch(t, c.node, c.path); status != c.status || body != c.body {
			t.Errorf("%s: %d %q, want %d %q", c.path, status, body, c.status, c.body)
		}
	}
}

// TestHungDisk: while the disk hangs, and after the node has stopped for that, the metrics are still served.
func TestHungDisk(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var hangs atomic.Bool
		release := make(chan struct{})
		n := openNode(t, true, func(op storage.DiskOp) (func(error) error, error) {
			if hangs.Load() && op.Kind == storage.Sync {
				<-release
			}
			return nil, nil
		})
		defer close(release) // before the node is closed
		ctx := awaitReady(t, n)
		hangs.Store(true)
		go connect(t, n).Put(ctx, &kvv1.PutRequest{Key: []byte("k")})
		await := func(what, path string, found func(status int, body string) bool) {
			t.Helper()
			for {
				status, body := fetch(t, n, path)
				if found(status, body) {
					return
				}
				if ctx.Err() != nil {
					t.Fatalf("no %s: %d %s", what, status, body)
				}
				time.Sleep(time.Millisecond)
			}
		}
		await("stalled disk", "/metrics", func(status int, body string) bool {
			return status == 200 && !strings.Contains(body, "\nkv_disk_stalled_seconds 0\n")
		})
		await("failed probe", "/livez", func(status int, body string) bool {
			return status == 503 && strings.Contains(body, "fsync") && strings.Count(body, "\n") == 1
		})
		select {
		case <-n.Done():
		case <-ctx.Done():
			t.Fatal("the node does not stop")
		}
		for path, want := range map[string]int{"/metrics": 200, "/livez": 503, "/readyz": 503} {
			if status, body := fetch(t, n, path); status != want || want == 503 && strings.Count(body, "\n") != 1 {
				t.Errorf("%s of a stopped node: %d %s", path, status, body)
			}
		}
	})
}

// names returns the metrics of a leader as queries name them.
func names(t *testing.T) map[string]bool {
	t.Helper()
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(1 << 50)) // without a limit, there is no metric of it
	n := testcluster.StartNode(t, "n1", "", func(cfg *node.Config) {
		cfg.HeartbeatTimeout, cfg.StallTimeout = 100*time.Millisecond, time.Minute
	}).Node
	awaitReady(t, n)
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(collector{func() (*node.Node, error) { return n, nil }})
	problems, err := testutil.GatherAndLint(registry)
	if err != nil || len(problems) > 0 {
		t.Errorf("lint: %v, %v", problems, err)
	}
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	names := map[string]bool{
		"kv_last_backup_timestamp_seconds": true, // see TestLastBackup
		"kv_other_cluster_silence_seconds": true, // see TestRecoveredCopyBesideTheOldCluster in cmd/kv
	}
	for _, f := range families {
		if f.GetMetric()[0].GetHistogram() == nil {
			names[f.GetName()] = true
			continue
		}
		for _, suffix := range []string{"_bucket", "_sum", "_count"} {
			names[f.GetName()+suffix] = true
		}
	}
	return names
}

// TestNames checks the names against Prometheus' conventions, and that the alert rules, the dashboard and the manual
// use no others.
func TestNames(t *testing.T) {
	t.Parallel()
	exists := names(t)
	var rules struct {
		Groups []struct {
			Rules []struct{ Alert, Expr string }
		}
	}
	load(t, "../../examples/operate/alerts.yml", yaml.Unmarshal, &rules)
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	load(t, "../../examples/operate/dashboard.json", json.Unmarshal, &dashboard)
	queries := make(map[string]string)
	for _, g := range rules.Groups {
		for _, r := range g.Rules {
			queries[r.Alert] = r.Expr
		}
	}
	for _, p := range dashboard.Panels {
		for _, target := range p.Targets {
			queries[p.Title] = target.Expr
		}
	}
	if len(queries) < 20 {
		t.Errorf("only %d queries were found", len(queries))
	}
	for title, query := range queries {
		used := regexp.MustCompile(`\bkv_\w+`).FindAllString(query, -1)
		if len(used) == 0 && title != "KVMemberDown" {
			t.Errorf("%s uses no metric: %s", title, query)
		}
		for _, name := range used {
			if !exists[name] {
				t.Errorf("%s uses %s, which does not exist", title, name)
			}
		}
	}
	readme, err := os.ReadFile("../../docs/operate/monitoring.md")
	if err != nil {
		t.Fatal(err)
	}
	for name := range exists {
		name = strings.TrimSuffix(name, "_bucket")
		if strings.HasSuffix(name, "_seconds_sum") || strings.HasSuffix(name, "_seconds_count") {
			continue
		}
		if !strings.Contains(string(readme), "`"+name+"`") {
			t.Errorf("the manual does not explain %s", name)
		}
	}
	for _, match := range regexp.MustCompile("`(KV[A-Z]\\w+)`").FindAllStringSubmatch(string(readme), -1) {
		if queries[match[1]] == "" {
			t.Errorf("the manual names the alert %s, which does not exist", match[1])
		}
	}
}

func load(t *testing.T, path string, unmarshal func([]byte, any) error, to any) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err == nil {
		err = unmarshal(data, to)
	}
	if err != nil {
		t.Fatalf("%s: %v", path, err)
	}
}
