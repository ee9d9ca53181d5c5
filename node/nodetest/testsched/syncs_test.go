package testsched

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"kv/node/storage/nosync"
)

func TestSkipSyncs(t *testing.T) {
	defer func(args []string) { os.Args = args }(os.Args)
	defer nosync.Enabled.Store(false)
	for line, wantSkipped := range map[string]bool{
		"kv.test":                    true,
		"kv.test -test.benchtime=1x": true,
		"kv.test -test.bench=Put":    false,
		"kv.test --test.bench Put":   false,
	} {
		t.Setenv(realSyncs, "")
		// The second process is a child of the first, and inherits its environment.
		for _, process := range []string{line, "kv.test node -bootstrap"} {
			os.Args = strings.Fields(process)
			SkipSyncs()
			if skipped := nosync.Enabled.Load(); skipped != wantSkipped {
				t.Errorf("in a run of %q, %q skips syncs: %t, want %t", line, process, skipped, wantSkipped)
			}
		}
	}
}

func TestSkipSyncsPanicsInAProgram(t *testing.T) {
	out, err := exec.Command("go", "run", "./testdata/program").CombinedOutput()
	if err == nil || !strings.Contains(string(out), "panic: testsched.SkipSyncs is only for tests") {
		t.Errorf("the program ended with %v, and wrote:\n%s", err, out)
	}
}
