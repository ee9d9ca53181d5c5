package load

import (
	"testing"

	"go.uber.org/goleak"

	"kv/node/testsched"
)

func TestMain(m *testing.M) {
	testsched.Parallel(2)
	goleak.VerifyTestMain(m)
}
