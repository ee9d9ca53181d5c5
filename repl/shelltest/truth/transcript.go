package truth

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// transcript is the story of a run for a reader, with the alarms of the judges. It is safe for concurrent use.
type transcript struct {
	began time.Time

	mu     sync.Mutex // guards all below
	rows   []row
	alarms []string
}

type row struct {
	at   time.Time
	text string
}

func (t *transcript) printf(format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rows = append(t.rows, row{time.Now(), fmt.Sprintf(format, args...)})
}

// alarm records that kv has broken a rule at a time.
func (t *transcript) alarm(at time.Time, rule, format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	text := fmt.Sprintf("ALARM [%s] %s", rule, fmt.Sprintf(format, args...))
	t.rows = append(t.rows, row{at, text})
	t.alarms = append(t.alarms, fmt.Sprintf("%.1f %s", at.Sub(t.began).Seconds(), text))
}

// String returns the rows, each with its second.
func (t *transcript) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	slices.SortStableFunc(t.rows, func(a, b row) int { return a.at.Compare(b.at) })
	var all strings.Builder
	for _, r := range t.rows {
		fmt.Fprintf(&all, "%6.1f %s\n", r.at.Sub(t.began).Seconds(), strings.ReplaceAll(r.text, "\n", "\n         "))
	}
	return all.String()
}
