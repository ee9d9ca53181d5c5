package consensus

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
)

func TestLoggerKeepsRealErrors(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	l := newLogger(slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelWarn})))
	l.Error("failed to get log", "index", 1, "error", raft.ErrLogNotFound)
	l.Error("failed to get log", "index", 2, "error", errors.New("input/output error"))
	if text := out.String(); strings.Contains(text, "index=1") || !strings.Contains(text, "level=ERROR") {
		t.Errorf("the log has %q", text)
	}
}
