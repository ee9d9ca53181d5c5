//lint:file-ignore SA1019 This file tests what is deprecated.

package client_test

import (
	"crypto/x509"
	"errors"
	"testing"
	"time"

	"kv/client"
	"kv/node/testsched"
	kvv1 "kv/proto/kv/v1"
)

func TestMaxAttempts(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := within(t, time.Minute)
		for _, attempts := range []int{1, 3} {
			m := newMember(t, "n1")
			m.script(refusing(client.ErrNoLeader))
			c := newClient(t, []string{m.address}, client.WithMaxAttempts(attempts), client.WithoutStream(), client.WithLogger(nil))
			if _, err := c.Put(ctx, "k", nil); !errors.Is(err, client.ErrNoLeader) || m.puts.Load() != int64(attempts) || m.streams.Load() != 0 {
				t.Errorf("%d attempts of %d, %d streams: %v", m.puts.Load(), attempts, m.streams.Load(), err)
			}
		}
		for _, option := range []client.Option{client.WithMaxAttempts(2), client.WithPatience(time.Millisecond)} {
			if _, err := newClient(t, []string{deadAddress(t)}, option).Get(ctx, "k"); !errors.Is(err, client.ErrUnreachable) || ctx.Err() != nil {
				t.Errorf("a dead address: %v, %v", err, ctx.Err())
			}
		}
	})
}

func TestTLSFiles(t *testing.T) {
	t.Parallel()
	a := newAuthority(t)
	m := newTLSMember(t, a)
	a.sign("me", &x509.Certificate{ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
	cfg, err := client.TLSFiles{CA: a.path("ca.crt"), Cert: a.path("me.crt"), Key: a.path("me.key"), ServerName: "kv.test"}.Load()
	must(t, err)
	onlyOwn := x509.NewCertPool()
	onlyOwn.AddCert(a.cert)
	if !cfg.RootCAs.Equal(onlyOwn) || cfg.InsecureSkipVerify {
		t.Error("a client must trust the CA that it was given, and no other")
	}
	_, err = newClient(t, []string{m.address}, client.WithTLS(cfg)).Get(within(t, time.Minute), "k")
	must(t, err)
	for _, files := range []client.TLSFiles{{CA: a.path("none")}, {CA: a.path("me.key")}, {Cert: a.path("me.crt")}, {Cert: a.path("me.crt"), Key: a.path("ca.key")}} {
		if _, err := files.Load(); err == nil {
			t.Errorf("%+v is loaded", files)
		}
	}
}

func TestWatchStale(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newMember(t, "n1")
		scriptWatches(m, func(r *kvv1.WatchRequest) ([]*kvv1.WatchResponse, error) {
			if r.GetConsistency() != kvv1.Consistency_CONSISTENCY_STALE {
				return nil, client.ErrInvalid
			}
			return []*kvv1.WatchResponse{{Header: m.header()}}, nil
		})
		w, err := newClient(t, []string{m.address}).WatchKey(within(t, time.Minute), "k", client.WatchStale())
		must(t, err)
		w.Close()
	})
}

func TestListFieldsOfOp(t *testing.T) {
	c, ctx, done := exampleClient()
	defer done()
	keys := client.Prefix("fields/")
	r, err := c.Txn(ctx, client.Txn{Then: []client.Op{
		client.OpPut("fields/a", []byte("1")), client.OpPut("fields/b", []byte("2")),
		{Kind: client.KindList, Range: &keys, Limit: 1, Reverse: true, KeysOnly: true},
		{Kind: client.KindList, Range: &keys, CountOnly: true},
	}})
	must(t, err)
	defer c.DeleteRange(ctx, keys)
	if l := r.Results[2]; len(l.KVs) != 1 || l.KVs[0].Key != "fields/b" || l.KVs[0].Value != nil || !l.More || r.Results[3].Count != 2 {
		t.Errorf("results: %+v", r.Results)
	}
}
