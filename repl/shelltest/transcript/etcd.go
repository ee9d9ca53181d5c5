package transcript

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"kv/client"
	"kv/client/etcdtest"
	"kv/repl/command"
)

// RunOnEtcd plays each file of testdata/*.txt on a real etcd of its own, whose member is n1; see package etcdtest.
// alike removes from both transcripts what differs on purpose. A file whose first line is `# only on kv: REASON` is
// left out.
func RunOnEtcd(t *testing.T, table command.Table, alike func(string) string) {
	forEachFile(t, func(t *testing.T, file, want string) {
		if reason, only := strings.CutPrefix(headOf(want), "# only on kv: "); only {
			t.Skip(reason)
		}
		addresses := etcdtest.Start(t, 1, nil).Addresses
		c, err := client.Dial(addresses, client.WithEtcd("", ""), client.WithTimeout(time.Minute), countLeases())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		compare(t, file, alike(play(t, newSession(t, table, c, nil), want)), alike(want))
	})
}

// countLeases asks etcd for the IDs 1, 2 and so on where it would choose one itself. Transcripts name them.
func countLeases() client.Option {
	var last atomic.Int64
	count := func(ctx context.Context, method string, req, reply any,
		conn *grpc.ClientConn, next grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		if grant, ok := req.(*etcdserverpb.LeaseGrantRequest); ok && grant.ID == 0 {
			grant.ID = last.Add(1)
		}
		return next(ctx, method, req, reply, conn, opts...)
	}
	return client.WithDialOptions(grpc.WithChainUnaryInterceptor(count))
}
