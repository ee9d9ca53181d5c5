package cluster_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/storage"
	"kv/repl/script"
	"kv/repl/shelltest/transcript"
)

// expectHealth waits until `health` has an exit code, and all of some texts in its output.
func expectHealth(t *testing.T, s *script.Session, code int, texts ...string) {
	t.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(time.Second) {
		var out strings.Builder
		s.Out.Out, s.Err.Out = &out, &out
		got, _ := s.Run(t.Context(), "health")
		found := got == code
		for _, text := range texts {
			found = found && strings.Contains(out.String(), text)
		}
		if found {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("exit code %d, want %d and %q:\n%s", got, code, texts, &out)
		}
	}
}

func TestHealthOfFullQuota(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, table(), 1, func(cfg *node.Config) { cfg.QuotaBytes = 20_000 })
		put := func(key string, bytes int) error {
			_, err := s.Env.Client.Put(t.Context(), key, make([]byte, bytes))
			return err
		}
		if put("huge", 30_000) == nil {
			t.Fatal("the quota is not in force")
		}
		expectHealth(t, s, 0, "a write took", "0%")
		for i := 0; put(fmt.Sprint(i), 1000) == nil; i++ {
		}
		expectHealth(t, s, 1, "the quota refuses", "96%") // a small key would still fit
		if _, err := s.Env.Client.Delete(t.Context(), "0"); err != nil {
			t.Fatal(err)
		}
		expectHealth(t, s, 0, "a write took", "90%", "Delete keys")
	})
}

func TestHealthOfSmallDisk(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, table(), 1, func(cfg *node.Config) { cfg.SnapshotBytes = 1 << 60 })
		expectHealth(t, s, 0, "its log and snapshots may need")
	})
}

// The follower answers the leader and the client, but a failure of another voter would stop the cluster.
func TestHealthOfStuckFollower(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var hangs atomic.Bool
		ctx, release := context.WithCancel(t.Context())
		defer release()
		s := transcript.Start(t, table(), 3, func(cfg *node.Config) {
			name := cfg.Name
			cfg.StallTimeout = time.Hour
			cfg.DiskHook = cfg.DiskHook.Before(func(op storage.DiskOp) error {
				if name == "n3" && hangs.Load() && op.Kind == storage.Sync {
					<-ctx.Done()
				}
				return nil
			})
		})
		hangs.Store(true)
		expectHealth(t, s, 0, "the next failure stops the cluster", "stored none")
		expectMember := func(state string) {
			t.Helper()
			if code, _ := s.Run(t.Context(), `expect members matches '^n3\sfollower\s`+state+`\s'`); code != 0 {
				t.Errorf("`members` does not show n3 as %s", state)
			}
		}
		expectMember("stalled")
		release()
		expectHealth(t, s, 0, "1 more failure tolerated")
		expectMember("ok")
	})
}
