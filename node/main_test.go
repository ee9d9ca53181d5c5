package node_test

import (
	"testing"

	"kv/node/memdir"
	"kv/node/testsched"
)

func TestMain(m *testing.M) {
	memdir.Use()
	testsched.SkipSyncs()
	testsched.Spread()
	testsched.CollectLess()
	m.Run()
}
