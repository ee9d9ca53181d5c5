package main

import (
	"os"
	"path/filepath"
	"testing"

	"kv/node/nodetest/testsched"
)

// A job that has only the secret makes a backup. After the loss of the data directory, a user's credentials work again.
func TestInitFrom(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	dir, m := t.TempDir(), newMember(t, "n1")
	secret, user, plain := filepath.Join(dir, "kv.secret"), filepath.Join(dir, "billing.pem"), filepath.Join(dir, "plain.kv")
	must(t, os.WriteFile(secret, []byte(call(t, "", "secret").out), 0o400))
	env := []string{"KV_PEERS=" + m.address(), "KV_ADDR=" + m.address(), "KV_SECRET_FILE=" + secret, "XDG_CONFIG_HOME=" + secret}
	m.start(t, env, m.flags()...)
	kv(t, env, "init", m.address()).expect(t, 0)
	kv(t, env, "user", "add", "billing", "-read", "b/", "-write", "b/", "-out", user).expect(t, 0)
	kv(t, env, "put", "b/lock", "held", "-ttl", "1h", "-credentials", user).expect(t, 0)
	kv(t, env, "backup", "-dir", dir, "-credentials", user).expect(t, 1, "needs an admin")
	kv(t, env, "backup", "-dir", dir, "-keep", "1").expect(t, 0)
	kv(t, env, "backup", plain).expect(t, 0)
	files, _ := filepath.Glob(filepath.Join(dir, "kv-*.kv"))
	if len(files) != 1 {
		t.Fatalf("the backups are %q", files)
	}
	kv(t, env, "init", m.address(), "-from", files[0]).expect(t, 1, "never replaces data")
	kv(t, env, "put", "b/lock", "lost").expect(t, 0, "3")

	m.kill(t)
	must(t, os.RemoveAll(m.dir))
	kv(t, nil, "backup", "-verify", files[0]).expect(t, 0)
	call(t, "", "init", m.address(), "-from", plain).expect(t, 1, "not a full backup")
	call(t, "", "init", m.address(), "-from", secret).expect(t, 1, "not a kv backup")
	m.start(t, env, m.flags()...)
	kv(t, env, "init", m.address(), "-from", files[0]).expect(t, 0, "Restored 1 key, 1 lease and 1 user", "are back")
	kv(t, env, "get", "b/lock", "-credentials", user).expect(t, 0, "held")
	kv(t, env, "revert", "b/lock", "3", "-credentials", user).expect(t, 1, "compacted") // the backup lacks that write
	kv(t, env, "delete", "b/lock").expect(t, 0)
	kv(t, env, "revert", "b/lock", "2", "-credentials", user).expect(t, 0)
	kv(t, env, "get", "b/lock", "-o", "json").expect(t, 0, `"value":"held"`, `"lease_id":"`)
	kv(t, env, "health").expect(t, 0, "the last full one")
	kv(t, env, "whoami").expect(t, 1, "$KV_SECRET_FILE")

	m.kill(t)
	must(t, os.RemoveAll(m.dir))
	must(t, os.Remove(secret))
	kv(t, env, "get", "b/lock").expect(t, 1, "$KV_SECRET_FILE: read the secret")
	kv(t, env, "backup", "-verify", files[0]).expect(t, 0)
	kv(t, env, "version").expect(t, 0)
	kv(t, env, "help").expect(t, 0)
	kv(t, env, "list", "-count", "-addr", "http://"+sharedCluster(t)).expect(t, 0) // which is open
	must(t, os.WriteFile(secret, []byte(call(t, "", "secret").out), 0o400))
	m.start(t, env, m.flags()...)
	kv(t, env, "init", m.address(), "-from", files[0]).expect(t, 0, "another CA")
}
