package metrics

import (
	"testing"

	"kv/node/testsched"
)

func TestMain(m *testing.M) {
	testsched.SkipSyncs()
	m.Run()
}
