package main

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"kv/node/nodetest/testsched"
)

// harmless fails the test if a command has advised giving up data.
func (r result) harmless(t *testing.T) result {
	t.Helper()
	for _, word := range []string{"empty", "delete", "remove"} {
		if strings.Contains(strings.ToLower(r.out+r.err), word) {
			t.Errorf("the answer says %q:\n%s%s", word, r.out, r.err)
		}
	}
	return r
}

// httpGet returns the status and the body of a response.
func httpGet(t *testing.T, address, path string) (int, string) {
	t.Helper()
	resp, err := http.Get("http://" + address + path)
	must(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	must(t, err)
	return resp.StatusCode, string(body)
}

func TestWrongAddresses(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	n1, n2 := newMember(t, "n1"), newMember(t, "n2")
	n1.start(t, n1.environment(), "-bootstrap")
	n2.start(t, n2.environment())
	n1.ready(t)
	n2.waitWritten(t, "waits to be added")
	waitLeader(t, n1)
	run := func(args ...string) result { return call(t, "", args...).harmless(t) }
	for _, m := range []*member{n1, n2} {
		raft, hint := fmt.Sprint("127.0.0.1:", m.raft), fmt.Sprintf("%d is the Raft port; clients use %d", m.raft, m.kv)
		run("put", "k", "v", "-addr", raft).expect(t, 1, hint)
		run("health", "-addr", raft).expect(t, 5, hint)
		run("join", raft, "-addr", n1.address()).expect(t, 1, hint)
	}
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer silent.Close()
	run("join", silent.Addr().String(), "-addr", n1.address()).expect(t, 1, "does not answer")

	run("join", n2.address(), "-addr", n1.address()).expect(t, 0)
	run("join", n2.address(), "-addr", n1.address()).expect(t, 1, "already a member")
	run("join", n1.address(), "-addr", n1.address()).expect(t, 1, "already a member")
	run("join", strings.Split(sharedCluster(t), ",")[0], "-addr", n1.address()).expect(t, 1, "not this one")
}

// TestAdviceNamesTheSlip: each message has the way on, once.
func TestAdviceNamesTheSlip(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	waiting := newMember(t, "n1")
	waiting.start(t, waiting.environment())
	advice, asThere := " kv node -bootstrap\n", strings.NewReplacer()
	if runtime.GOOS == "windows" { // where advice has flags in place of variables, and double quotes
		advice, asThere = " -node-id n1 -bootstrap\n", strings.NewReplacer("'", `"`)
	}
	waiting.waitWritten(t, advice)
	own := newMember(t, "n2")
	for line, want := range map[string]string{
		"node -port 8081":                             "did you mean -kv-port or -raft-port?",
		"node -xyzzy":                                 "unknown flag -xyzzy\n",
		"playground -- pytest -x":                     "kv playground -run 'pytest -x'\n",
		"playground -run go test ./...":               "-run 'go test ./...'",
		"playground 5":                                "kv playground -nodes 5\n",
		"playground localhost:8080":                   "kv repl localhost:8080\n",
		"playground -free-ports -c start\tfollower":   "`start all`",
		"nodes -addr " + sharedCluster(t):             "`members`",
		"leader -addr " + waiting.address():           "does not belong to a cluster yet",
		"join localhost:1 -addr " + waiting.address(): "does not belong to a cluster yet",
		"get k -addr localhost:1,localhost:2":         "connection refused",
	} {
		want = asThere.Replace(want)
		if r := call(t, "", strings.Split(line, " ")...); r.code == 0 || strings.Count(r.err, want) != 1 {
			t.Errorf("kv %s ends with %d, and does not say %q once:\n%s", line, r.code, want, r.err)
		}
	}
	kv(t, own.environment(), "node", "-join", own.address()).expect(t, 1, "own address")
}

func TestMistypedDataDirectory(t *testing.T) {
	t.Parallel()
	n1 := newMember(t, "n1")
	cmd := kvCommand(t, append(n1.environment(), "DATA_DIR=~/data"), "node", "-bootstrap")
	finish(t, cmd).expect(t, 1, `"~"`, "home directory", "DATA_DIR")
	if files, _ := os.ReadDir(cmd.Dir); len(files) > 0 {
		t.Errorf("the node has created %v", files)
	}
	n1.start(t, append(n1.environment(), "DATA_DIR=data"), "-bootstrap")
	n1.waitWritten(t, filepath.Join(filepath.Base(n1.cmd.Dir), "data")+" new=true")
}

// TestDeletedDataDirectory: the memory of a lone member is the last copy of its data.
func TestDeletedDataDirectory(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows does not delete a data directory that is in use")
	}
	t.Parallel()
	n1, probes := newMember(t, "n1"), fmt.Sprint("127.0.0.1:", freePort(t))
	n1.start(t, n1.environment(), "-bootstrap", "-metrics-addr", probes)
	n1.ready(t)
	run := func(args ...string) result { return call(t, "", append(args, "-addr", n1.address())...) }
	run("put", "k", "saved").expect(t, 0)
	must(t, os.RemoveAll(n1.dir))
	run("put", "k", "lost").expect(t, 1, "was deleted", "kv backup", "Nothing was changed.")
	run("lease", "grant", "10s").expect(t, 1, "was deleted")
	if code, body := httpGet(t, probes, "/livez"); code != http.StatusServiceUnavailable || !strings.Contains(body, "was deleted") {
		t.Errorf("/livez answers %d %s", code, body)
	}
	if code, body := httpGet(t, n1.address(), "/health"); code != http.StatusServiceUnavailable || !strings.Contains(body, "was deleted") {
		t.Errorf("/health answers %d %s", code, body)
	}
	run("get", "k").expect(t, 0, "saved")
	file := filepath.Join(t.TempDir(), "last.kv")
	run("backup", file).expect(t, 0)
	run("restore", file, "-dry-run", "-o", "table").expect(t, 0, "has 1 key")
}

// expectNoKeysServed checks all APIs of a node that was bootstrapped by mistake.
func expectNoKeysServed(t *testing.T, m *member, probes string) {
	t.Helper()
	conn, err := grpc.NewClient("passthrough:///"+m.address(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	must(t, err)
	defer conn.Close()
	const why = "serves no keys"
	waitFor(t, "etcd's API to refuse a read", func() (bool, any) { // the node closes its connections once
		_, err := pb.NewKVClient(conn).Range(t.Context(), &pb.RangeRequest{Key: []byte("k"), Serializable: true})
		health, _ := healthpb.NewHealthClient(conn).Check(t.Context(), new(healthpb.HealthCheckRequest))
		return status.Code(err) == codes.Unavailable && strings.Contains(err.Error(), why) && health.GetStatus() == healthpb.HealthCheckResponse_NOT_SERVING, err
	})
	for _, line := range []string{"get k", "get k -stale", "list", "lease list", "put k v"} {
		call(t, "", append(strings.Fields(line), "-addr", m.address())...).expect(t, 1, why)
	}
	for _, probe := range [][2]string{{probes, "/readyz"}, {m.address(), "/health"}, {m.address(), "/health?serializable=true"}} {
		if code, body := httpGet(t, probe[0], probe[1]); code != http.StatusServiceUnavailable || !strings.Contains(body, why) {
			t.Errorf("%s answers %d %s", probe[1], code, body)
		}
	}
}
