//go:build unix

package main

import (
	"fmt"
	"net/http"
	"path/filepath"
	"syscall"
	"testing"
)

// The node is held up in reading a file, which is a pipe.
func TestLiveWhileLoading(t *testing.T) {
	t.Parallel()
	pipe := filepath.Join(t.TempDir(), "pipe")
	must(t, syscall.Mkfifo(pipe, 0o600))
	m, probes := newMember(t, "n1"), freePort(t)
	m.start(t, m.environment(), "-peers", m.address(), "-secret", pipe, "-metrics-addr", fmt.Sprint(":", probes))
	awaitProbe(t, probes, "/livez", http.StatusOK, "ok")
	awaitProbe(t, probes, "/readyz", http.StatusServiceUnavailable, "loading its data")
	awaitProbe(t, probes, "/metrics", http.StatusOK, "go_goroutines")
}
