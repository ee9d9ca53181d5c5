package main

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// onlyPlayground starts `kv playground` with one node and a directory of its own for temporary files.
func onlyPlayground(t *testing.T, tmp string, args ...string) *process {
	t.Helper()
	args = append([]string{"playground", "-nodes", "1"}, args...)
	return startCommand(t, kvCommand(t, []string{"TMP=" + tmp}, args...))
}

func expectNoFiles(t *testing.T, dir string) {
	t.Helper()
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("the temporary files are %v, %v", left, err)
	}
}

func TestRunUsesCmd(t *testing.T) {
	t.Parallel()
	tmp := t.TempDir()
	const line = `kv put "a b" 1 && kv get "a b" && kv nodes && echo %ETCD_ENDPOINTS% && exit 42`
	r := kv(t, []string{"TMP=" + tmp}, "playground", "-nodes", "1", "-seed", "7", "-run", line)
	r.expect(t, 42, "\n1\n", "running", "http://127.0.0.1:", "exit code 42", "Timeline:", "no faults")
	expectNoFiles(t, tmp)
}

// The watch holds the output open, so the test waits for its end.
func TestRunEndsWithKV(t *testing.T) {
	t.Parallel()
	tmp := t.TempDir()
	p := onlyPlayground(t, tmp, "-run", "kv put began 1 && kv watch began -from-rev 1")
	p.waitWritten(t, "began")
	p.kill(t)
	onlyPlayground(t, tmp, "-run", "exit 0").wait(t) // which removes the directory of the other one
	expectNoFiles(t, tmp)
}

func TestServeOnWindows(t *testing.T) {
	t.Parallel()
	tmp := t.TempDir()
	p := onlyPlayground(t, tmp, "-serve")
	p.waitWritten(t, "KV_PLAYGROUND=")
	onlyPlayground(t, tmp, "-run", "exit 0").wait(t) // which spares the directory of a playground that runs
	env, dir := strings.Fields(p.text()), t.TempDir()
	script := `put a 1; backup DIR\b.kv; get a > DIR\new; get a >>DIR\new; get a | kv put piped; get piped`
	cmd := kvCommand(t, append(env, "PATH="+filepath.Dir(os.Args[0])), "repl", "-c", strings.NewReplacer(
		"DIR", dir, "kv put", filepath.Base(os.Args[0])+" put").Replace(script))
	r := finish(t, cmd)
	if r.expect(t, 0); !strings.HasSuffix(strings.TrimSpace(r.out), "\n1") || strings.Contains(r.err, "warning") {
		t.Errorf("output: %s\nerrors: %s", r.out, r.err)
	}
	if text, err := os.ReadFile(filepath.Join(dir, "new")); string(text) != "1\n1\n" {
		t.Errorf("the file has %q, %v", text, err)
	}
	kv(t, env, "restore", filepath.Join(dir, "b.kv"), "-dry-run").expect(t, 0)
	kv(t, env, "lock", "job", "--", "hostname").expect(t, 1, "on Windows, lock and watch cannot run a program")
	p.signal(t, syscall.SIGINT)
	if code := p.wait(t); code != 0 {
		t.Errorf("exit code %d", code)
	}
	expectNoFiles(t, tmp)
}
