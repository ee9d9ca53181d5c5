//go:build slow

package repl

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"kv/node"
	"kv/repl/print"
)

// withOldAccident deletes prod/config/ at revision 5, and then writes to prod/metrics/ for two hours.
func withOldAccident(t *testing.T, test func(*typist)) {
	withTypist(t, 1, true, func(p *typist) {
		p.agrees()
		p.types("put prod/config/a 1; put prod/config/a 2; put prod/config/b 3 -ttl 10h", 0)
		time.Sleep(time.Hour)
		p.types("delete prod/config/ -prefix", 0)
		for i := range 120 {
			p.types(fmt.Sprint("put prod/metrics/m ", i), 0)
			time.Sleep(time.Minute)
		}
		test(p)
	}, func(c *node.Config) {
		c.HistoryRevisions, c.HistoryBytes, c.HeartbeatTimeout = 5, 20_000, 10*time.Minute
	})
}

func TestQuietFolderIsReadFromTheArchive(t *testing.T) {
	t.Parallel()
	withOldAccident(t, func(p *typist) {
		p.types("expect get prod/config/a -rev 2 == 1; expect list prod/config/ -rev 150m -count == 2", 0)
		p.types("history prod/config/a -o plain", 0,
			"delete 5 prod/config/a put 3 prod/config/a 2 put 2 prod/config/a 1")
		p.types("compare prod/config/ -since 150m", print.ExitFailed, "prod/config/a", "prod/config/b")
		p.types("backup $dir/config prod/config/ -rev 4", 0, "2 keys")
		p.types("watch prod/config/ -prefix -from-rev 5", print.ExitFailed, "compacted")
		p.types("history prod/config/ -prefix; undo 5 -dry-run", 0, "prod/config/a", "prod/config/b")
		p.types("revert prod/config/b 4; expect get prod/config/b == 3", 0)
		p.types("revert prod/config/ 150m -prefix; expect get prod/config/a == 2", 0)

		p.types("compact 4; expect get prod/config/a -rev 4 == 2", 0)
		p.types("get prod/config/a -rev 3", print.ExitFailed, "the history begins at revision 4")
		p.types("compact 4", print.ExitFailed, "compacted")
	})
}

func TestRefusalAndStatusNameATimeThatCanBeRead(t *testing.T) {
	t.Parallel()
	withOldAccident(t, func(p *typist) {
		since := regexp.MustCompile(`(?:reaches back to|history since) (\S+)`)
		for line, code := range map[string]int{
			"list prod/ -rev 4": print.ExitFailed, "revert prod/ 150m -prefix": print.ExitFailed, "status -o table": 0,
			"revert prod/ 1000h -prefix": print.ExitFailed, // before the cluster began
		} {
			p.types(line, code)
			if match := since.FindStringSubmatch(p.shown); match == nil {
				p.Errorf("%s names no time: %s", line, p.shown)
			} else {
				p.types("list prod/ -rev "+match[1], 0, "prod/metrics/m")
			}
		}
	})
}

// The archive loses the put of busy/once, so a later time stands for the revision before that put.
func TestTimeInAGapOfTheArchiveMisleadsNobody(t *testing.T) {
	t.Parallel()
	withTypist(t, 1, true, func(p *typist) {
		p.agrees()
		p.types("put quiet/k 1; put busy/once 1", 0)
		time.Sleep(2 * time.Minute)
		for i := range 60 {
			p.types(fmt.Sprint("put busy/often ", i), 0)
			time.Sleep(100 * time.Millisecond)
		}
		p.types("watch busy/once -from-rev 1m -count 1", print.ExitFailed, "a watch cannot begin")
		p.types("get quiet/k -rev 1m", 0, "these keys were as at revision 2") // the store was at revision 3
	}, func(c *node.Config) { c.HistoryRevisions, c.HistoryBytes = 5, 20_000 })
}
