package transcript

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"kv/client"
	"kv/client/etcdtest"
	"kv/repl/check"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
)

// RunOnEtcd plays each file of testdata/*.txt on a real etcd of its own, whose member is n1; see package etcdtest.
// alike removes from both transcripts what differs on purpose. A file whose first line is `# only on kv: REASON` is left out.
func RunOnEtcd(t *testing.T, table command.Table, alike func(string) string) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no transcripts: %v", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			t.Parallel()
			want, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			head := headOf(string(want))
			if reason, only := strings.CutPrefix(head, "# only on kv: "); only {
				t.Skip(reason)
			}
			c, err := client.Dial(etcdtest.Start(t, 1, nil).Addresses, client.WithEtcd("", ""), client.WithTimeout(time.Minute), countLeases())
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			s := script.New(&command.Env{Client: c, History: check.NewHistory(0), Host: &command.Host{}}, table,
				&print.Printer{Out: io.Discard, Format: print.Table}, &print.Printer{Out: io.Discard, Format: print.Table})
			defer s.Close()
			if err := s.Set("dir", t.TempDir()); err != nil {
				t.Fatal(err)
			}
			compare(t, file, alike(head+play(t, s, string(want))), alike(string(want)))
		})
	}
}

// countLeases asks etcd for the IDs 1, 2 and so on where it would choose one itself. Transcripts name them.
func countLeases() client.Option {
	var last atomic.Int64
	return client.WithDialOptions(grpc.WithChainUnaryInterceptor(func(ctx context.Context, method string, req, reply any,
		conn *grpc.ClientConn, next grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		if grant, ok := req.(*etcdserverpb.LeaseGrantRequest); ok && grant.ID == 0 {
			grant.ID = last.Add(1)
		}
		return next(ctx, method, req, reply, conn, opts...)
	}))
}
