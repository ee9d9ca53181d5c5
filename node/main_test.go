package node_test

import (
	"testing"

	"kv/node/nodetest/testsched"
)

func TestMain(m *testing.M) {
	testsched.UseMemoryDir()
	testsched.SkipSyncs()
	testsched.Spread()
	testsched.CollectLess()
	m.Run()
}
