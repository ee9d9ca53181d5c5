//go:build unix

package job_test

import (
	"testing"

	"kv/repl/shelltest/testjob"
)

func TestMain(m *testing.M) {
	testjob.Supervise()
	m.Run()
}
