//go:build slow

package kvtest_test

import (
	"testing"

	"kv/node/nodetest/testsched"
)

func TestMain(m *testing.M) {
	testsched.Spread()
	m.Run()
}
