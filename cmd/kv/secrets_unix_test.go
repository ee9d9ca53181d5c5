//go:build unix

package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
)

// secretText matches a token, a private key, a file of `kv secret`, the link to a page, and the value that the test
// stores.
var secretText = regexp.MustCompile(`kv[mu]1\.\w|PRIVATE KEY|The secret of a kv cluster|/#\w|hunter2`)

// waysToAdminister is a script for sh with the manual's ways to start and administer a secured cluster. Its umask takes
// no right away, and all output that it does not redirect is a log.
const waysToAdminister = `
umask 000
set -e
trap 'kill $nodes; wait' EXIT
node() {
	name=$1
	shift
	eval "port=\$$name raft=\$raft_$name"
	kv node -node-id $name -data-dir data/$name -kv-port $port -raft-port $raft -log-level debug "$@" >$name.log 2>&1 &
	nodes="$nodes $!"
}
ready() { until grep -qs 'Open a shell' $1.log; do sleep 0.05; done; }
export XDG_CONFIG_HOME="$PWD/config" XDG_STATE_HOME="$PWD/state"

# With tokens.
node n1 -bootstrap -secure -heartbeat-timeout 10s
ready n1
kv token >member.token
export KV_TOKEN=$(cat member.token)
node n2 -join 127.0.0.1:$n1 -heartbeat-timeout 10s
unset KV_TOKEN
ready n2
kv user add billing -write billing/ -out billing.pem
kv token billing -out etcdctl.pem -valid 8760h
kv user add alice -read app/ -o json >alice.json
kv repl -c 'token alice > alice.token'
: >old.token
kv repl -c 'token alice >> old.token'
KV_TOKEN=$(cat alice.token) XDG_CONFIG_HOME="$PWD/alice" kv login 127.0.0.1:$n1
kv user set alice -read shared/
kv put billing/password hunter2 -credentials billing.pem
kv backup - -full >stream.kv
kv repl -c 'backup - -full > redirected.kv'
kv backup full.kv -full
: >replaced.kv
kv backup replaced.kv -full -force
kv export - billing/ -format env >.env
kv repl -c 'export - billing/ > redirected.jsonl'
: >replaced.json
kv export replaced.json billing/ -force
kv repl -c web >link.txt
kv backup -dir backups -keep 7
kv secret -from data/n1 >kv.secret
kv secret -from kv.secret >new.secret
kv secret >other.secret
kv whoami
kv context list -logins -o json
kv user remove alice -y

# With a secret.
node n3 -peers 127.0.0.1:$n3 -secret kv.secret -log-format json
kv init 127.0.0.1:$n3 -secret kv.secret -from full.kv
kv user list -addr 127.0.0.1:$n3 -secret kv.secret

# As a service, which has no home directory.
unset HOME XDG_CONFIG_HOME
node n4 -bootstrap -secure
ready n4
eval "$(grep '^  kv token' n4.log)" >service.token
`

func TestNoSecretReachesOthers(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	env := newAccount(t).withKV(t)
	for _, name := range []string{"n1", "n2", "n3", "n4"} {
		env = env.with(fmt.Sprint(name, "=", freePort(t))).with(fmt.Sprint("raft_", name, "=", freePort(t)))
	}
	cmd := kvCommand(t, env)
	cmd.Path, cmd.Args = "/bin/sh", []string{"sh", "-c", waysToAdminister}
	r := finish(t, cmd)
	r.expect(t, 0)
	if found := secretText.FindString(r.out + r.err); found != "" {
		t.Errorf("the output has %q:\n%s%s", found, r.out, r.err)
	}
	private := 0
	must(t, filepath.WalkDir(cmd.Dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || path == cmd.Dir {
			return err
		}
		info, err := d.Info()
		must(t, err)
		isPrivate := info.Mode().Perm()&0o077 == 0
		if d.IsDir() && isPrivate {
			return fs.SkipDir
		}
		if d.IsDir() {
			return nil
		}
		text, err := os.ReadFile(path)
		found := secretText.Find(text)
		if found != nil && (!isPrivate || strings.HasSuffix(path, ".log")) {
			t.Errorf("%s has %q, and the mode %s", path, found, info.Mode())
		}
		if found != nil {
			private++
		}
		return err
	}))
	if want := 18; private != want {
		t.Errorf("%d files have a secret, want %d", private, want)
	}
}
