//go:build slow

package trace

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/repl/print"
)

// TestDrawingsCutNoName: each drawing fits into 80 columns, and has each name and word whole.
func TestDrawingsCutNoName(t *testing.T) {
	t.Parallel()
	const key, long = "services/payments/timeout", "kv-%d.kv-headless.production.svc.cluster.local"
	for _, pattern := range []string{"n%d", "node-909%d", "eu-central-1-kv-%d", long} {
		for _, count := range []int{1, 3, 5} {
			var names []string
			var all logs
			for i := range count {
				names = append(names, fmt.Sprintf(pattern, i))
				all = append(all, memberLog{
					Member: names[i], Answered: true, Role: client.RoleLeader, Term: uint64(i), Last: 90,
				})
			}
			write := writeSteps{Leader: names[0], Members: names, Title: "put " + key, Steps: []step{
				{At: clientName, To: names[0], Text: "put " + key},
				{At: names[0], To: names[count-1], Text: "entry 1234567"},
			}}
			began := time.Unix(0, 0)
			past := timeline{From: began, To: began.Add(time.Minute), Members: names}
			for _, drawing := range []print.Drawer{all, write, past} {
				text := print.Uncolored(drawing.Draw(80))
				for line := range strings.Lines(text) {
					isCut := strings.Contains(line, "…") || !strings.Contains(text, names[count-1])
					if isCut || print.Width(line) > 80 {
						t.Fatalf("%T is cut or too wide:\n%s", drawing, text)
					}
				}
			}
			if text := write.Draw(80); !strings.Contains(text, key) {
				t.Errorf("the key is missing:\n%s", text)
			}
		}
	}
}
