package kvtest_test

import (
	"testing"

	"kv/node/testsched"
)

func TestMain(m *testing.M) {
	testsched.Spread()
	m.Run()
}
