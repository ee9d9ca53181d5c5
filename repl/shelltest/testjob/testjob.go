// Package testjob keeps the processes that tests start from outliving the test binary.
package testjob

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"time"

	"kv/repl/job"
)

// supervised is a variable of the environment. If it is set, Supervise has no effect. Set it to use a debugger.
const supervised = "KV_TEST_SUPERVISED"

// Supervise starts the test binary again as a job, as `kv lock` would, and exits with the exit code of that job. It
// returns only within the job. A TestMain calls it before it prepares anything for its tests.
//
// The supervisor of the job ends all processes that the tests have left, also after a panic or a timeout, which run no
// clean-up. On macOS it finds only the processes that have stayed in the process group of the tests.
func Supervise() {
	if os.Getenv(supervised) != "" {
		return
	}
	tests := exec.Command(os.Args[0], os.Args[1:]...)
	tests.Env = append(os.Environ(), supervised+"=1")
	tests.Stdin, tests.Stdout, tests.Stderr = os.Stdin, os.Stdout, os.Stderr
	var terms job.Terms
	if runtime.GOOS == "linux" {
		// Only under a lock does a job have all descendants of its program. The time is longer than any run of tests.
		terms.LockTTL = 365 * 24 * time.Hour
	}
	code, err := job.Supervise(context.Background(), tests, terms)
	if err != nil {
		fmt.Fprintln(os.Stderr, "run the tests as a job:", err)
		os.Exit(1)
	}
	os.Exit(code)
}
