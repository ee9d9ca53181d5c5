package bounds

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		l := NewLogger(slog.New(slog.NewTextHandler(&out, nil)))
		for i := range WarningsPerSecond + 3 {
			l.Warn("early", "i", i)
		}
		time.Sleep(time.Second + 1)
		l.Warn("late", "i", 0)
		l.Warn("late", "i", 1)

		log := out.String()
		if n := strings.Count(log, "level=WARN msg=early"); n != WarningsPerSecond {
			t.Errorf("%d warnings in a second, want %d", n, WarningsPerSecond)
		}
		if !strings.Contains(log, "msg=late i=0 omitted-before=3\n") || !strings.Contains(log, "msg=late i=1\n") {
			t.Errorf("only the first warning after the gap must count the 3 omitted ones:\n%s", log)
		}
	})
}
