package main

import (
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"kv/node/nodetest/testsched"
)

// TestNodeMistakes: the first line of the message names what is wrong and, as far as there is one, the
// way out.
func TestNodeMistakes(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	busy, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { busy.Close() })
	taken := fmt.Sprint(busy.Addr().(*net.TCPAddr).Port)
	free := func() string { return fmt.Sprint(freePort(t)) }
	for name, c := range map[string]struct {
		env, args []string
		code      int
		want      []string
	}{
		"bootstrap and join":     {nil, []string{"-bootstrap", "-join", "localhost:1"}, 2, []string{"-bootstrap", "-join", "give one of them"}},
		"unknown flag":           {nil, []string{"-bootstarp"}, 2, []string{"did you mean -bootstrap?"}},
		"etcd's name":            {nil, []string{"--name", "n1"}, 2, []string{"--name", "etcd", "use -node-id"}},
		"etcd's cluster":         {nil, []string{"--initial-cluster=a=http://a:1"}, 2, []string{"use -peers"}},
		"unix socket":            {nil, []string{"-join", "unix:///run/a"}, 2, []string{"no unix sockets"}},
		"stray argument":         {nil, []string{"bootstrap"}, 2, []string{`unexpected argument "bootstrap"`}},
		"port that is a word":    {[]string{"KV_PORT=abc"}, nil, 2, []string{"KV_PORT", `"abc"`}},
		"port flag with a word":  {nil, []string{"-raft-port", "abc"}, 2, []string{"-raft-port", `"abc"`}},
		"port too high":          {nil, []string{"-kv-port", "99999"}, 2, []string{"-kv-port", "99999", "from 1 to 65535"}},
		"port of zero":           {[]string{"RAFT_PORT=0"}, nil, 2, []string{"from 1 to 65535"}},
		"one port for both":      {[]string{"KV_PORT=7", "RAFT_PORT=7"}, nil, 1, []string{"KV_PORT", "RAFT_PORT", "7"}},
		"negative limit":         {nil, []string{"-max-requests", "-1"}, 2, []string{"-max-requests", `"-1"`}},
		"negative history":       {nil, []string{"-history-age", "-1h"}, 2, []string{"-history-age", `"-1h"`}},
		"size with a wrong unit": {nil, []string{"-quota-bytes", "2GB"}, 2, []string{"-quota-bytes", "2GiB"}},
		"name with a blank":      {[]string{"NODE_ID=node 1"}, nil, 1, []string{"NODE_ID", `"node 1"`}},
		"log level":              {nil, []string{"-log-level", "loud"}, 2, []string{`"loud"`}},
		"client port in use":     {[]string{"RAFT_PORT=" + free()}, []string{"--kv-port", taken}, 1, []string{taken, "KV_PORT", "in use"}},
		"raft port in use":       {[]string{"KV_PORT=" + free(), "RAFT_PORT=" + taken}, nil, 1, []string{taken, "RAFT_PORT", "in use"}},
		"directory is a file":    {[]string{"DATA_DIR=" + os.DevNull}, nil, 1, []string{os.DevNull}},

		"value too large": {nil, []string{"-max-value-bytes", "16MiB"}, 2, []string{"-max-value-bytes", "16777216"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := kv(t, c.env, append([]string{"node"}, c.args...)...)
			r.expect(t, c.code)
			message, rest, _ := strings.Cut(r.err, "\n")
			result{r.code, r.out, message}.expect(t, c.code, append(c.want, "error: ")...)
			if strings.Count(rest, "\n") > 2 || len(rest) > 200 || r.out != "" {
				t.Errorf("too much text:\n%s%s", r.out, r.err)
			}
		})
	}
}

// contents lists a directory with the modes, times and bytes of all that is in it.
func contents(t *testing.T, dir string) string {
	t.Helper()
	var b strings.Builder
	must(t, filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		fmt.Fprintln(&b, path, info.Mode(), info.ModTime())
		if d.IsDir() {
			return nil
		}
		data, err := os.ReadFile(path)
		fmt.Fprintf(&b, "%q\n", data)
		return err
	}))
	return b.String()
}

func TestDataDirectoryOfOthers(t *testing.T) {
	t.Parallel()
	n1 := newMember(t, "n1")
	n1.start(t, n1.environment())
	n1.waitWritten(t, "waits to be added")
	kv(t, []string{"DATA_DIR=" + n1.dir}, "node", "-kv-port", fmt.Sprint(freePort(t)), "-raft-port", fmt.Sprint(freePort(t))).
		expect(t, 1, "in use", n1.dir)
	kv(t, nil, "status", "-addr", n1.address()).expect(t, 0, "waiting")

	photos := filepath.Join(t.TempDir(), "photos")
	must(t, os.MkdirAll(filepath.Join(photos, "2024"), 0o755))
	must(t, os.WriteFile(filepath.Join(photos, "2024", "cat.jpg"), []byte("cat"), 0o644))
	before := contents(t, photos)
	kv(t, []string{"DATA_DIR=" + photos}, "node", "-bootstrap").expect(t, 1, photos)
	if after := contents(t, photos); after != before {
		t.Errorf("the directory was\n%s\nand is\n%s", before, after)
	}
}

// TestJoinNothing: a join that cannot succeed ends with -join-timeout, whatever is at the address.
func TestJoinNothing(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	web := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(web.Close)
	for name, addr := range map[string]string{
		"no process":   fmt.Sprintf("localhost:%d", freePort(t)),
		"a web server": web.Listener.Addr().String(),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newMember(t, "n1")
			kv(t, n.environment(), "node", "-join", addr, "-join-timeout", "5s", "-log-level", "error").
				expect(t, 1, addr, "client port")
		})
	}
}

// TestFullDisk: a disk without space is no reason to fear for the data on it.
func TestFullDisk(t *testing.T) {
	t.Parallel()
	full := &fs.PathError{Op: "write", Path: "1.seg", Err: syscall.ENOSPC}
	if got := advised(full).Error(); !strings.Contains(got, "free some space") {
		t.Errorf("the advice is %q", got)
	}
	if got := advised(fs.ErrNotExist); got != fs.ErrNotExist {
		t.Errorf("another error becomes %q", got)
	}
}
