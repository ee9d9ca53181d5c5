package backup_test

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"time"

	"kv/client"
	"kv/client/backup"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Tuesday's backup is restored, and then Monday's, each into a new cluster.
func TestRevisionsRiseWithEachRestore(t *testing.T) {
	t.Parallel()
	ways := map[string]func(t *testing.T, p *peers, source *client.Client){
		"init -from": func(t *testing.T, p *peers, source *client.Client) { must(0, p.init(saved(t, source, true))) },
		"restore": func(t *testing.T, p *peers, source *client.Client) {
			must(0, p.init(nil))
			restored(t, backup.Of(p.dial()), saved(t, source, false))
		},
		"migrate": func(t *testing.T, p *peers, source *client.Client) {
			must(0, p.init(nil))
			must(backup.Migrate(t.Context(), source, p.dial(), nil))
		},
	}
	for name, load := range ways {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				time.Sleep(time.Until(time.Date(2027, 1, 6, 0, 0, 0, 0, time.UTC)))
				var token uint64
				for _, writes := range []int{20, 1} {
					old, next := startPeers(t, 1, "", untuned), startPeers(t, 1, "", untuned)
					must(0, old.init(nil))
					source := old.dial()
					for range writes {
						must(source.Put(t.Context(), "k", nil))
					}
					load(t, next, source)
					revision := must(next.dial().Put(t.Context(), "k", nil)).Revision
					if revision <= max(token, 1e12) {
						t.Errorf("the revision is %d after %d", revision, token)
					}
					token = revision
				}
			})
		})
	}
}

// A node of a cluster that was restored long ago has lost its disk, and is the first that `kv init -from` asks.
func TestEmptyNodeIsNoProofOfARestore(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		old := startPeers(t, 1, "", untuned)
		must(0, old.init(nil))
		file := saved(t, old.dial(), true)
		p := startPeers(t, 3, "", untuned)
		must(0, p.init(file))
		all := p.Addresses
		for i, n := range p.Nodes {
			time.Sleep(time.Minute) // until all three vote
			n.Config.DataDir = t.TempDir()
			n.Restart()
			p.Addresses = all[i : i+1]
			if err := p.init(file); !errors.Is(err, client.ErrAlreadyMember) {
				t.Errorf("at the empty node %s: %v", n.Name(), err)
			}
		}
	})
}

// The first run is interrupted when it has founded the cluster. The second run finds the cluster unopened.
func TestInterruptedRestoreIsCompleted(t *testing.T) {
	t.Parallel()
	for asked := range 3 {
		testsched.Virtual(t, func(t *testing.T) {
			old, p := startPeers(t, 1, "", untuned), startPeers(t, 3, "", untuned)
			must(0, old.init(nil))
			file := saved(t, old.dial(), true)
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			first := p.Init()
			first.Addresses, first.Waiting = p.Addresses[:1], func(error) { interrupt() }
			first.From = func(yield func(*kvv1.BackupPart, error) bool) {
				must(backup.NewReader(bytes.NewReader(file))).Parts()(yield)
			}
			if _, err := first.Run(ctx); !errors.Is(err, kverr.ErrWaiting) {
				t.Fatalf("the first run: %v", err)
			}
			p.Addresses = p.Addresses[asked : asked+1]
			if err := p.init(file); err != nil {
				t.Errorf("the second run, at peer %d: %v", asked+1, err)
			}
		})
	}
}
