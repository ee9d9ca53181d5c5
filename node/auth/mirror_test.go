package auth_test

import (
	"testing"
	"time"

	"kv/client"
	"kv/client/concurrency"
	"kv/client/mirror"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

func TestLostGrantEndsMirrorAndRegistration(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, ctx := &cluster{t: t}, t.Context()
		alice := dialFile(t, c.loginFile("alice", c.open("n1", "").KVAddress()))
		m := must(mirror.Open(ctx, alice, client.Prefix("app/")))
		r := must(concurrency.Register(ctx, alice, "app/web", nil, 3*time.Second))
		c.do(&kvv1.SetGrantsRequest{Name: "alice", Grants: readWrite("other/")})
		await(t, "both to end", func() bool { return m.Err() != nil && r.Err() != nil })
		expect(t, m.Err(), client.ErrPermissionDenied)
		expect(t, r.Err(), client.ErrPermissionDenied)
	})
}
