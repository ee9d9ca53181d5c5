//go:build slow

package metrics

import (
	"testing"

	"kv/node/nodetest/testsched"
)

func TestMain(m *testing.M) {
	testsched.SkipSyncs()
	m.Run()
}
