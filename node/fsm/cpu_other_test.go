//go:build !unix

package fsm

import (
	"testing"
	"time"
)

func cpu(b testing.TB) time.Duration {
	b.Skip("this benchmark measures processor time with getrusage")
	return 0
}
