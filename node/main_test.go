package node_test

import (
	"flag"
	"testing"

	"kv/node/memdir"
)

func TestMain(m *testing.M) {
	memdir.Use()
	_ = flag.Set("test.parallel", "8") // clusters mostly wait
	m.Run()
}
