//go:build slow

package auth_test

import (
	"crypto/ecdsa"
	"crypto/tls"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"kv/client/backup"
	"kv/internal/pki"
	"kv/node/auth"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

func TestAudit(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, nil)
		m, alice, token := c.follower(), c.user("alice", readWrite("app/")), c.token("alice")
		m.as(t, alice).expect(&kvv1.PutRequest{Key: []byte("app/confidential"), Value: []byte("confidential")}, nil)
		m.as(t, alice).expect(put("confidential"), kverr.ErrPermissionDenied)
		m.as(t, alice).expect(streamed(put("confidential")), kverr.ErrPermissionDenied)
		m.as(t, nil).expect(login(token), nil)
		m.as(t, nil).expect(login(token), kverr.ErrInvalidToken)

		part(t, "records", func(t *testing.T) {
			root := m.as(t, c.user("root", &kvv1.Grants{Admin: true}))
			for action, req := range map[string]proto.Message{
				"add user": &kvv1.AddUserRequest{Name: "bob"}, "set grants": &kvv1.SetGrantsRequest{Name: "bob"},
				"remove user": &kvv1.RemoveUserRequest{Name: "bob"}, "create join token": new(kvv1.CreateTokenRequest),
				"remove member": &kvv1.RemoveMemberRequest{Name: "n9"}, "transfer leadership": &kvv1.TransferLeadershipRequest{Name: "n9"},
				"compact": &kvv1.CompactRequest{Revision: 1}, "full backup": new(kvv1.BackupRequest), "record backup": new(kvv1.RecordBackupRequest),
				"action=snapshot": new(kvv1.SnapshotRequest),
				"action=erase":    &kvv1.EraseRequest{Key: []byte("db/password")},
			} {
				if _ = root.err(req); len(c.log.lines("msg=audit", action, "caller=user/root")) == 0 {
					t.Errorf("no record of %q", action)
				}
			}
			if len(c.log.lines("msg=audit", "remove member", "member=n9", "error=")) == 0 {
				t.Error("the record of a removal that has failed does not say so")
			}
			for _, parts := range []string{"action=join member=n2", "action=login user=alice", "action=refuse Auth/Login",
				"action=refuse caller=user/alice KV/Put", "action=refuse caller=user/alice KV/Stream"} {
				if len(c.log.lines(strings.Fields("msg=audit from=127.0.0.1 "+parts)...)) == 0 {
					t.Errorf("no record with %s", parts)
				}
			}
		})

		part(t, "no secrets", func(t *testing.T) {
			c.snapshot()
			ca := must(tls.X509KeyPair(m.ca().Encode(), m.ca().Encode()))
			secrets := []string{"PRIVATE KEY", secretOf(token), secretOf(c.members[1].Config.Token)}
			for _, key := range []any{alice.Key, m.credentials().Key, ca.PrivateKey} {
				key := key.(*ecdsa.PrivateKey)
				secrets = append(secrets, string(must(key.Bytes())), strings.Split(string(pki.EncodeKey(key)), "\n")[2])
			}
			leaks := func(text string) bool {
				return slices.ContainsFunc(secrets, func(secret string) bool { return strings.Contains(text, secret) })
			}
			texts := c.log.lines()
			for _, m := range c.members {
				admin := m.admin(t)
				texts = append(texts, fmt.Sprint(admin.expect(new(kvv1.EventsRequest), nil), admin.expect(new(kvv1.SettingsRequest), nil)))
				synctest.Wait() // the nodes are at rest, so no file vanishes during the walk
				expect(t, filepath.WalkDir(m.Config.DataDir, func(path string, _ fs.DirEntry, _ error) error {
					data, _ := os.ReadFile(path) // fails for directories
					hasKey := slices.Contains([]string{auth.KeyFile, auth.CAFile, auth.CredentialsFile}, filepath.Base(path))
					// Windows has no modes.
					isPrivate := must(os.Stat(path)).Mode().Perm() == 0o600 || runtime.GOOS == "windows"
					if leaks(string(data)) != hasKey || (hasKey && !isPrivate) {
						t.Errorf("%s has the wrong contents or permissions", path)
					}
					return nil
				}), nil)
			}
			for _, text := range texts {
				if leaks(text) || strings.Contains(text, "confidential") {
					t.Errorf("a secret, key or value is in %s", text)
				}
			}
			var out strings.Builder
			must(backup.Write(testContext(t), backup.Of(newClient(t, m.credentials(), m.KVAddress())), &out, backup.Options{}))
			if leaks(out.String()) || !strings.Contains(out.String(), "confidential") {
				t.Errorf("the backup is %q", out.String())
			}
		})

		part(t, "flood", func(t *testing.T) {
			start, before := time.Now(), len(c.log.lines("msg=audit"))
			cfg := presenting(nil)
			cfg.NextProtos = slices.Repeat([]string{strings.Repeat("x", 250)}, 100) // the error of the handshake quotes them
			if _, err := dialTLS(t, m.KVAddress(), cfg); err == nil {
				t.Error("the handshake succeeded without h2")
			}
			conn := m.as(t, alice)
			for range 50 {
				conn.with("kv-cluster", "other").expect(&kvv1.AddUserRequest{Name: strings.Repeat("x", 10_000)}, kverr.ErrClusterMismatch)
				conn.expect(new(kvv1.CompactRequest), kverr.ErrInvalid)
				conn.expect(put("other"), kverr.ErrPermissionDenied)
			}
			records := c.log.lines("msg=audit")[before:]
			if limit := auth.MaxRefusals * (int(time.Since(start).Seconds()) + 2); len(records) > limit {
				t.Errorf("%d records, want at most %d", len(records), limit)
			}
			for _, record := range records {
				if len(record) > 1000 {
					t.Fatalf("a record has %d bytes: %.200s", len(record), record)
				}
			}
		})
	})
}
