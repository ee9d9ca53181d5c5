//go:build slow

package auth_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/internal/pki"
	"kv/node/auth"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

func TestEveryRPC(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, nil)
		admin := &kvv1.Grants{Admin: true}
		root, removed, replaced := c.user("root", admin), c.user("removed", admin), c.user("alice", admin)
		c.do(&kvv1.RemoveUserRequest{Name: "removed"})
		c.do(&kvv1.RemoveUserRequest{Name: "alice"})
		alice, ca := c.user("alice", readWrite("app/")), c.leader().ca()
		c.leader().as(t, reissue(ca, root, time.Now())).expect(put("k"), nil)

		for name, own := range map[string]*pki.Credentials{
			"no certificate": nil, "foreign CA": reissue(foreignCA(), root, time.Now()),
			"expired":      reissue(ca, root, time.Now().Add(-2*time.Hour)),
			"removed user": removed, "earlier user of the name": replaced,
			"forged user": forge(ca, root), "forged member": forge(ca, c.leader().credentials()),
		} {
			part(t, name, func(t *testing.T) {
				c.unchanged(t, func() {
					for _, conn := range []conn{c.leader().as(t, own), c.follower().as(t, own)} {
						for name, req := range validRequests() {
							if name == "Login" || name == "Enroll" { // see TestTokens
								conn.expect(req, kverr.ErrInvalid)
							} else {
								conn.expect(req, kverr.ErrUnauthenticated)
							}
						}
					}
				})
			})
		}

		part(t, "rules", func(t *testing.T) {
			for _, caller := range []*auth.Caller{new(auth.Caller), auth.CallerFor(&kvv1.User{Grants: admin})} {
				if err := caller.Authorize(new(kvv1.Header)); !errors.Is(err, kverr.ErrPermissionDenied) {
					t.Errorf("a request without a rule must be denied; admin %t: %v", caller.Admin(), err)
				}
			}
			anyUser := strings.Fields("Enroll KeepAliveLease ListLeases ListUsers Login Members " +
				"Renew RevisionAt RevokeLease Status")
			withGrants := strings.Fields(
				"Changes Delete Differences Get GrantLease History List Put Revert Stream Txn Watch")
			withSecret := strings.Fields("Admit Describe Found")
			for own, allowed := range map[*pki.Credentials][]string{
				root: nil, alice: slices.Concat(anyUser, withGrants), c.user("guest", nil): anyUser,
			} {
				conn := c.follower().as(t, own)
				for name, req := range validRequests() {
					// An RPC without a rule is denied to an admin, too.
					if (own != root && !slices.Contains(allowed, name)) || slices.Contains(withSecret, name) {
						conn.expect(req, kverr.ErrPermissionDenied)
					} else if err := conn.err(req); errors.Is(err, kverr.ErrPermissionDenied) ||
						errors.Is(err, kverr.ErrUnauthenticated) || errors.Is(err, kverr.ErrInternal) {
						t.Errorf("%s by %s: %v", name, own.Identity(), err)
					}
				}
			}
		})
	})
}
