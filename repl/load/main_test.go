//go:build slow

package load

import (
	"testing"

	"go.uber.org/goleak"

	"kv/node/nodetest/testsched"
)

func TestMain(m *testing.M) {
	testsched.SkipSyncs()
	testsched.Spread()
	testsched.CollectLess()
	goleak.VerifyTestMain(m)
}
