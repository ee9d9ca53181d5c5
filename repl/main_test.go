package repl

import (
	"os"
	"testing"

	"go.uber.org/goleak"

	"kv/node/nodetest/testsched"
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
	testsched.Spread()
	testsched.Overlap()
	os.Unsetenv("NO_COLOR") // of the developer's shell
	goleak.VerifyTestMain(m)
}
