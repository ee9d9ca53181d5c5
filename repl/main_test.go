//go:build slow

package repl

import (
	"os"
	"testing"

	"go.uber.org/goleak"

	"kv/node/nodetest/testsched"
	"kv/repl/shelltest/testjob"
)

func TestMain(m *testing.M) {
	programs.Play()
	if address := os.Getenv(shellAddress); address != "" {
		os.Exit(remoteShell(address))
	}
	if os.Getenv(shellNodes) != "" {
		testsched.Spread()
		os.Exit(shell())
	}
	testjob.Supervise()
	testsched.Spread()
	testsched.Overlap()
	os.Unsetenv("NO_COLOR") // of the developer's shell
	goleak.VerifyTestMain(m)
}
