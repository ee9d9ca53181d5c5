package playground_test

import (
	"testing"

	"kv/node/testsched"
)

func TestMain(m *testing.M) {
	testsched.Parallel(2)
	m.Run()
}
