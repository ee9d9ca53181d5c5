package auth_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kv/internal/pki"
	"kv/node"
	"kv/node/nodetest/testcluster"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

func TestSharedCertificate(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ca := testcluster.NewCA(time.Hour)
		shared := ca.IssueNames("kv",
			"kv:member/n4", "kv:member/n1", "kv://example.com/member/n2", "kv:member/n3", "kv:user/n5")
		files := testcluster.WriteTLS(t.TempDir(), shared)
		c := newCluster(t, func(cfg *node.Config) { cfg.TLS = files })
		c.follower().as(t, shared).expect(&kvv1.AddUserRequest{Name: "alice"}, nil) // forwarded, and n4 is no member
		if len(c.log.lines("add user", "caller=member/n4,n1,n2,n3 ")) != 1 {
			t.Errorf("the audit log does not have all names: %q", c.log.lines("add user"))
		}
		_, err := node.Open(node.Config{Name: "n5", DataDir: t.TempDir(), Bootstrap: true, TLS: files,
			KVListener: listen(t), RaftListener: listen(t), Network: testsched.TCP(t).Network})
		if !strings.Contains(fmt.Sprint(err), "needs kv:member/n5") {
			t.Errorf("a node that the certificate does not name: %v", err)
		}

		n4 := c.join("n4")
		c.remove(n4)
		n1, n2, n3, identify := c.members[0], c.members[1], c.members[2], new(kvv1.IdentifyRequest)
		n1.as(t, shared).expect(put("k"), nil)
		n1.raft(t, shared, n2.id()).expect(identify, nil)
		n1.raft(t, shared, n4.id()).expect(identify, kverr.ErrUntrusted)
		withoutN3 := ca.IssueNames("", "kv:member/n4", "kv:member/n2")
		n1.raft(t, withoutN3, n3.id()).expect(identify, kverr.ErrUnauthenticated)
		gone := ca.IssueNames("n2", "kv:member/n4", "kv:member/n9")
		n1.as(t, gone).expect(put("k"), kverr.ErrUnauthenticated)
		n1.raft(t, gone, n4.id()).expect(identify, kverr.ErrUntrusted)
		n1.as(t, ca.IssueNames("", "kv:user/alice", "kv:member/n2")).expect(put("k"), kverr.ErrPermissionDenied)
	})
}

func TestSharedCertificateWithPeers(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, secretFile := &cluster{t: t}, testcluster.WriteSecretWithoutCA(t.TempDir())
		shared := testcluster.NewCA(time.Hour).IssueNames("kv", "kv:member/n1", "kv:member/n2", "kv:member/n3")
		files := testcluster.WriteTLS(t.TempDir(), shared)
		c.tune = func(cfg *node.Config) { cfg.TLS = files }
		c.found(secretFile)
		c.do(put("k"))
		c.kill(c.members[2])
		c.members = append(c.members, c.peer(3, secretFile, t.TempDir())) // with an empty disk
		c.join()
		c.members[2].admin(t).expect(get("k"), nil)
	})
}

// putThroughEtcd returns whether a put works by etcd's API, and its status at the JSON gateway.
func (m *member) putThroughEtcd(t *testing.T, own *pki.Credentials) (ok bool, status int) {
	conn := m.as(t, own)
	_, err := pb.NewKVClient(conn).Put(conn.ctx, &pb.PutRequest{Key: []byte("app/k")})
	web := &http.Transport{DisableKeepAlives: true, DialTLSContext: func(_ context.Context, _, address string) (net.Conn, error) {
		return dialTLS(t, address, presenting(own))
	}}
	resp := must((&http.Client{Transport: web}).Post("https://"+m.KVAddress()+"/v3/kv/put", "application/json", strings.NewReader(`{"key":"YXBwL2s="}`)))
	defer resp.Body.Close()
	return err == nil, resp.StatusCode
}

func TestCommonNameUsers(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ca := testcluster.NewCA(time.Hour)
		c := newCluster(t, func(cfg *node.Config) {
			cfg.TLS = testcluster.WriteTLS(t.TempDir(), ca.IssueNames("alice", "kv:member/"+cfg.Name))
			cfg.CommonNameUsers = cfg.Name != "n1"
		})
		n1, n2, alice := c.members[0], c.members[1], ca.IssueNames("alice", "spiffe://example.com/alice")
		if c.leader() != n1 {
			t.Fatal("n1 does not lead")
		}
		n2.as(t, alice).expect(put("app/k"), kverr.ErrUnauthenticated)
		c.do(&kvv1.AddUserRequest{Name: "alice", Grants: readWrite("app/")})
		c.do(&kvv1.AddUserRequest{Name: "bob"})

		part(t, "the member that the client calls decides", func(t *testing.T) {
			n2.as(t, alice).expect(put("app/k"), nil)
			n2.as(t, alice).expect(put("other"), kverr.ErrPermissionDenied)
			if ok, status := n2.putThroughEtcd(t, alice); !ok || status != http.StatusOK {
				t.Errorf("etcd's API with the flag: %v, %d", ok, status)
			}
			if ok, status := n1.putThroughEtcd(t, alice); ok || status != http.StatusUnauthorized {
				t.Errorf("etcd's API without the flag: %v, %d", ok, status)
			}
			if err := n1.as(t, alice).err(put("app/k")); !strings.Contains(fmt.Sprint(err), "n1 runs without -tls-cn-users") {
				t.Errorf("without the flag: %v", err)
			}
			_, err := newClient(t, alice, n2.KVAddress()).Status(testContext(t), n2.KVAddress()) // from a credentials file
			expect(t, err, nil)
		})
		part(t, "a URI of kv comes first", func(t *testing.T) {
			n2.admin(t).expect(put("other"), nil)
			n2.as(t, ca.IssueNames("alice", "kv:user/bob")).expect(put("app/k"), kverr.ErrPermissionDenied)
			for _, uri := range []string{"kv:member/n9", "kv:user/carol", "kv:members/n1"} {
				n2.as(t, ca.IssueNames("alice", uri)).expect(put("app/k"), kverr.ErrUnauthenticated)
			}
		})
		part(t, "names of no user", func(t *testing.T) {
			for _, name := range []string{"", "n3", "member/n3", "Alice", "alice,n3"} {
				n2.as(t, ca.IssueNames(name)).expect(put("app/k"), kverr.ErrUnauthenticated)
			}
			foreign := testcluster.NewCA(time.Hour).IssueNames("alice")
			n2.as(t, foreign).expect(put("app/k"), kverr.ErrUnauthenticated)
		})
		part(t, "never a member", func(t *testing.T) {
			c.do(&kvv1.AddUserRequest{Name: "n3"})
			namesake := ca.IssueNames("n3")
			n2.as(t, namesake).expect(put("app/k"), kverr.ErrPermissionDenied)
			if _, _, err := n2.raft(t, namesake, c.members[2].id()).open(new(kvv1.IdentifyRequest)); err == nil {
				t.Error("the Raft port accepts a common name")
			}
		})
		part(t, "a removed user", func(t *testing.T) {
			open := n2.as(t, alice)
			open.expect(get("app/k"), nil)
			c.do(&kvv1.RemoveUserRequest{Name: "alice"})
			open.expect(get("app/k"), kverr.ErrUnauthenticated)
		})
		part(t, "the cluster's own CA", func(t *testing.T) {
			_, err := node.Open(node.Config{DataDir: t.TempDir(), Bootstrap: true, Secure: true, CommonNameUsers: true, Network: testsched.TCP(t).Network})
			if !strings.Contains(fmt.Sprint(err), "is for an external CA") {
				t.Errorf("got error %v", err)
			}
		})
	})
}
