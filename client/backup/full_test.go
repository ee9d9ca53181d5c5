package backup_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/client"
	"kv/client/backup"
	"kv/node"
	"kv/node/nodetest/testcluster"
	"kv/node/nodetest/testsched"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// peers are nodes that run with -peers.
type peers struct {
	*testcluster.Cluster
	tb testing.TB
}

// startPeers starts empty nodes. secret is "" for open ones.
func startPeers(tb testing.TB, count int, secret string, tune func(*node.Config)) *peers {
	defaultSegments := func(cfg *node.Config) { cfg.SegmentBytes = 0 } // the benchmark writes a million keys
	return &peers{testcluster.StartPeers(tb, count, secret, defaultSegments, tune), tb}
}

func (p *peers) kill() {
	for _, n := range p.Nodes {
		n.Kill()
	}
}

// init is `kv init`, with -from unless the file is nil.
func (p *peers) init(file []byte) error {
	run := p.Init()
	if file != nil {
		run.From = func(yield func(*kvv1.BackupPart, error) bool) {
			must(backup.NewReader(bytes.NewReader(file))).Parts()(yield)
		}
	}
	ctx, cancel := context.WithTimeout(p.tb.Context(), 10*time.Minute)
	defer cancel()
	_, err := run.Run(ctx)
	return err
}

func (p *peers) dial(options ...client.Option) *client.Client {
	return p.Dial(append(options, client.WithTimeout(time.Minute))...)
}

func (p *peers) admin() *client.Client { return p.Admin(client.WithTimeout(time.Minute)) }

func saved(tb testing.TB, c *client.Client, full bool) []byte {
	var file bytes.Buffer
	must(backup.Write(tb.Context(), backup.Of(c), &file, backup.Options{Full: full}))
	return file.Bytes()
}

// body returns the lines of a backup without the header and the checksum, and without what depends on the time or on
// the format.
func body(file []byte) string {
	lines := strings.SplitAfter(string(file), "\n")
	text := timeLeft.ReplaceAllString(strings.Join(lines[1:len(lines)-2], ""), "$1")
	return strings.Replace(text, `"locks":0,"left_out":0,`, "", 1)
}

var timeLeft = regexp.MustCompile(`,"expires":"[^"]*"|"ttl_ms":\d+(,"owner":"\d+","ephemeral")`)

func untuned(*node.Config) {}

// After the loss of all machines, the secret and a full backup bring back all but the members.
func TestLossOfAllMachines(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx, secret := t.Context(), testcluster.WriteSecret(t.TempDir())
		old := startPeers(t, 3, secret, func(c *node.Config) { c.QuotaBytes, c.HistoryRevisions = 1<<20, 77 })
		must(0, old.init(nil))
		admin := old.admin()
		billing := old.AddUser("billing", client.Grants{Read: []string{"billing/"}, Write: []string{"billing/"}})
		unused, user := old.Token("billing"), old.dial(client.WithCredentials(billing.File))
		lease := must(user.Grant(ctx, 30*time.Second)).ID
		must(user.Put(ctx, "billing/lock", []byte("held"), client.WithLease(lease)))
		must(user.Put(ctx, "billing/session", nil, client.WithTTL(time.Minute)))
		must(admin.Put(ctx, "other", bytes.Repeat([]byte{0xff}, 100<<10)))
		if _, err := backup.Write(ctx, backup.Of(user), new(bytes.Buffer), backup.Options{Full: true}); !errors.Is(err, client.ErrPermissionDenied) {
			t.Errorf("a user who is no admin: %v", err)
		}
		file, plain := saved(t, admin, true), saved(t, admin, false)
		lost := must(user.Put(ctx, "billing/lost", nil)).Revision
		if err := old.init(file); !errors.Is(err, client.ErrAlreadyMember) || must(user.Get(ctx, "billing/lost")).KV == nil {
			t.Errorf("into a cluster that exists: %v", err)
		} else if !strings.Contains(err.Error(), "nothing was restored") {
			t.Errorf("a cluster that was never restored passes for one from this backup: %v", err)
		}
		old.kill()

		restored := startPeers(t, 3, secret, untuned)
		for what, bad := range map[string][]byte{"truncated": file[:len(file)-10], "not a full backup": plain} {
			if err := restored.init(bad); err == nil || !strings.Contains(err.Error(), what) {
				t.Fatalf("a file that is %s: %v", what, err)
			}
		}
		must(0, restored.init(file))
		admin, user = restored.admin(), restored.dial(client.WithCredentials(billing.File))
		again := saved(t, admin, true)
		if body(again) != body(file) || !bytes.Contains(again, []byte(`"quota_bytes":1048576,"history_changes":77,`)) {
			t.Errorf("the new cluster has\n%.2000s\ninstead of\n%.2000s", again, file)
		}
		if err := restored.init(file); !errors.Is(err, client.ErrAlreadyMember) {
			t.Errorf("a second restore: %v", err)
		}
		must(user.KeepAlive(ctx, lease))
		if _, err := user.Get(ctx, "other"); !errors.Is(err, client.ErrPermissionDenied) {
			t.Errorf("a key without a grant: %v", err)
		}
		if _, err := user.WatchKey(ctx, "billing/lost", client.FromRevision(lost+1)); !errors.Is(err, client.ErrCompacted) {
			t.Errorf("a watch that resumes: %v", err)
		}
		oldMember := restored.dial(client.WithCredentials(old.Nodes[1].CredentialsFile()))
		if _, err := oldMember.Get(ctx, "other"); err == nil {
			t.Error("the certificate of an old member is accepted")
		}
		network := client.WithDialOptions(testsched.DialOption(t))
		if _, err := client.Login(ctx, restored.Addresses, unused, network); !errors.Is(err, client.ErrInvalidToken) {
			t.Errorf("a token of the old cluster: %v", err)
		}
		time.Sleep(2 * time.Minute)
		if left := valuesOf(t, admin, "billing/"); len(left) > 0 {
			t.Errorf("the leases do not end: %q", left)
		}
	})
}

// The stored sample makes a cluster, and gives its keys to a restore.
func TestStoredFullBackupIsRestored(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		file := must(os.ReadFile("testdata/full.kv"))
		p := startPeers(t, 1, "", untuned)
		must(0, p.init(file))
		if again := saved(t, p.dial(), true); body(again) != body(file) {
			t.Errorf("the cluster has\n%s", again)
		}
		m := newMemory()
		if restored(t, m, file); len(m.values()) != 3 || m.values()["color"] != "blue" {
			t.Errorf("a restore gives %q", m.values())
		}
	})
}

// The disk of the founder fails when it has stored the term, but not yet the keys.
func TestHalfRestoredNodeIsEmptyAtItsNextStart(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		old := startPeers(t, 1, "", untuned)
		check(t, old.init(nil))
		must(old.dial().Put(t.Context(), "k", []byte("v")))
		file, dir := saved(t, old.dial(), true), t.TempDir()
		old.kill()

		failing := startPeers(t, 1, "", func(cfg *node.Config) {
			cfg.DataDir = dir
			cfg.DiskHook = cfg.DiskHook.Before(func(op storage.DiskOp) error {
				if strings.HasSuffix(op.Path, "state.bin") {
					return errors.New("the disk is full")
				}
				return nil
			})
		})
		if failing.init(file) == nil {
			t.Fatal("a restore has succeeded without storing the keys")
		}
		failing.kill()

		again := startPeers(t, 1, "", func(cfg *node.Config) { cfg.DataDir = dir })
		if err := again.init(file); err != nil {
			t.Fatalf("the restore cannot be repeated: %v", err)
		}
		if got := valuesOf(t, again.dial(), ""); got["k"] != "v" {
			t.Errorf("the restored cluster has the keys %v", got)
		}
	})
}

// A key is written after the users and leases were read, and before the keys are.
func TestFullBackupIsOfOneRevision(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		p := startPeers(t, 1, "", untuned)
		check(t, p.init(nil))
		writer := p.dial()
		must(writer.Put(t.Context(), "earlier", nil))
		writeBeforeScan := grpc.WithChainStreamInterceptor(func(
			ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string, next grpc.Streamer,
			options ...grpc.CallOption,
		) (grpc.ClientStream, error) {
			if method == kvv1.KV_List_FullMethodName {
				must(writer.Put(t.Context(), "later", nil, client.WithTTL(time.Hour)))
			}
			return next(ctx, desc, conn, method, options...)
		})
		file := saved(t, p.dial(client.WithDialOptions(writeBeforeScan)), true)
		if must(writer.Get(t.Context(), "later")).KV == nil {
			t.Fatal("nothing was written during the backup")
		}
		if summary, err := backup.Verify(bytes.NewReader(file)); err != nil || summary.Count != 1 {
			t.Errorf("the keys and the leases of the backup are of different revisions: %v\n%s", err, file)
		}
	})
}

// The revision of the users and leases is compacted before the keys are read.
func TestFullBackupBeginsAgainAfterACompaction(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx, p := t.Context(), startPeers(t, 1, "", untuned)
		check(t, p.init(nil))
		writer := p.dial()
		must(writer.Put(ctx, "earlier", nil))
		compact := sync.OnceFunc(func() {
			must(writer.Put(ctx, "later", nil))
			must(writer.Compact(ctx, must(writer.Put(ctx, "later", nil, client.WithTTL(time.Hour))).Revision))
		})
		st := backup.Of(p.dial(client.WithDialOptions(grpc.WithChainStreamInterceptor(func(
			ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string, next grpc.Streamer,
			options ...grpc.CallOption,
		) (grpc.ClientStream, error) {
			if method == kvv1.KV_List_FullMethodName {
				compact()
			}
			return next(ctx, desc, conn, method, options...)
		}))))
		s, err := backup.Write(ctx, st, io.Discard, backup.Options{Full: true})
		if err != nil || s.Count != 2 || s.Leases != 1 {
			t.Errorf("%+v, %v", s, err)
		}
	})
}

// A full backup has all keys as they are now, so it must not pass for one of a range or of the past.
func TestFullBackupRefusesOtherOptions(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		p := startPeers(t, 1, "", untuned)
		check(t, p.init(nil))
		st := backup.Of(p.dial())
		for _, o := range []backup.Options{
			{Full: true, Keys: client.Prefix("a")},
			{Full: true, Revision: 1},
			{Full: true, Stale: true},
		} {
			if _, err := backup.Write(t.Context(), st, io.Discard, o); !errors.Is(err, client.ErrInvalid) {
				t.Errorf("%+v: %v", o, err)
			}
		}
	})
}
