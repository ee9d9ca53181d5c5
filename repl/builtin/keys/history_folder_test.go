//go:build slow

package keys_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/repl/print"
	"kv/repl/script"
)

// withBusyFolder lets deploy change prod/config/db at revision 2, and in revision 3 both prod/config/port and a metric.
// An hour later, prod/metrics/ has pushed its own first changes out of the archive. Then ten quiet minutes pass.
func withBusyFolder(t *testing.T, test func(t *testing.T, s *shop)) {
	withBusyFolderAfter(t, func(*shop) {}, test)
}

// withBusyFolderAfter is withBusyFolder, and calls prepare before the first write.
func withBusyFolderAfter(t *testing.T, prepare func(s *shop), test func(t *testing.T, s *shop)) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := openShop(t, func(c *node.Config) {
			c.HistoryRevisions, c.HistoryBytes, c.HeartbeatTimeout = 5, 20_000, time.Minute
		})
		prepare(s)
		time.Sleep(time.Hour)
		must(t, s.shellOf(s.deploy), "put prod/config/db evil; txn 'put prod/config/port 1; put prod/metrics/m 0'")
		for i := range 120 {
			must(t, s.shell, fmt.Sprint("put prod/metrics/m ", i))
			time.Sleep(30 * time.Second)
		}
		time.Sleep(10 * time.Minute)
		test(t, s)
	})
}

// expectOutput runs a line, and checks its exit code and parts of its output. A part after ! must not appear.
func expectOutput(t *testing.T, shell *script.Session, line string, code int, parts ...string) {
	t.Helper()
	got, text := run(t, shell, line)
	isRight := got == code
	for _, part := range parts {
		part, isForbidden := strings.CutPrefix(part, "!")
		isRight = isRight && strings.Contains(text, part) != isForbidden
	}
	if !isRight {
		t.Errorf("%s: want exit code %d and %q, but got %d and\n%s", line, code, parts, got, text)
	}
}

func TestHistoryShowsWhatIsKeptBesideABusyFolder(t *testing.T) {
	withBusyFolder(t, func(t *testing.T, s *shop) {
		const lost = "lost in prod/metrics/ up to revision"
		expectOutput(t, s.shell, "history prod/ -prefix -by deploy", 0,
			"put prod/config/db\n", "put prod/config/port (partly lost)", lost)
		expectOutput(t, s.shell, "history '' -prefix -o plain", 0, "put\t2\tprod/config/db\tevil\n", lost)
		expectOutput(t, s.shell, "history prod/ -prefix -by deploy -limit 1 -o jsonl", 0,
			`"partial_revision":true`, "!prod/config/db", lost)
		expectOutput(t, s.shell, "history prod/config/ -prefix -since 90m", 0, "prod/config/db", "!lost")

		for _, since := range []string{"90m", "1000h"} { // the second time is before the cluster began
			expectOutput(t, s.shell, "history prod/ -prefix -by deploy -o plain -since "+since, print.ExitFailed,
				"prod/config/db", lost)
		}
		expectOutput(t, s.shell, "history prod/ -prefix -since 12m", 0, "prod/metrics/m", "!lost")

		must(t, s.shell, "compact 123 -y")
		expectOutput(t, s.shell, "history prod/ -prefix", 0, "begins after revision 122", "!lost")
		expectOutput(t, s.shell, "history prod/ -prefix -since 90m", print.ExitFailed, "begins after revision 122")
	})
}

func TestRefusalsNameTheBusyFolder(t *testing.T) {
	withBusyFolder(t, func(t *testing.T, s *shop) {
		const busy = `the busy folder "prod/metrics/"`
		for _, line := range []string{
			"revert prod/ 2 -prefix -y", "revert prod/ 90m -prefix -y", "revert prod/ 1000h -prefix -y",
			"revert prod/ 2 -prefix -by deploy -y", "revert prod/metrics/m 3 -y", "list prod/ -rev 2",
			"get prod/metrics/m -rev 3", "export - prod/ -rev 2",
		} {
			expectOutput(t, s.shell, line, print.ExitFailed, busy)
		}
		for _, line := range []string{"compare prod/ -rev 2", "compare prod/ -since 90m", "compare -rev 2"} {
			expectOutput(t, s.shell, line, print.ExitNoAnswer, busy)
		}
	})
}

func TestLossesNameOnlyFoldersThatTheUserMayRead(t *testing.T) {
	var narrow *script.Session
	var other *client.Client
	addUsers := func(s *shop) {
		narrow = s.shellOf(s.user("narrow", grantsOf("prod/metrics/m")))
		other = s.user("other", grantsOf("prod/config/"))
	}
	withBusyFolderAfter(t, addUsers, func(t *testing.T, s *shop) {
		expectOutput(t, narrow, "history prod/metrics/m -prefix", 0, "lost in keys that begin with prod/metrics/m up")
		expectOutput(t, narrow, "get prod/metrics/m -rev 3", print.ExitFailed, "compacted", "!busy")

		_, err := other.DifferencesOf(t.Context(), 4)
		if err == nil || strings.Contains(err.Error(), "metrics") || strings.Contains(err.Error(), "grant") {
			t.Errorf("the error for a lost revision of another folder is %v", err)
		}
	})
}

// Go programs rely on a list without gaps.
func TestRangeHistoryHasGapsOnlyOnRequest(t *testing.T) {
	withBusyFolder(t, func(t *testing.T, s *shop) {
		ctx, keys := t.Context(), client.Prefix("prod/")
		withGaps := orPanic(s.admin.RangeHistory(ctx, keys, client.WithGaps()))
		defer withGaps.Close()
		if len(withGaps.Losses) != 1 || withGaps.Compacted != 0 {
			t.Fatalf("the losses are %v, and Compacted is %d", withGaps.Losses, withGaps.Compacted)
		}
		whole, next := orPanic(s.admin.RangeHistory(ctx, keys)), uint64(123)
		for c, err := range whole.All() {
			if orPanic(c, err).KV.ModRevision != next {
				t.Fatalf("revision %d is missing", next)
			}
			next--
		}
		if next != whole.Compacted || next != withGaps.Losses[0].Revision || len(whole.Losses) > 0 {
			t.Errorf("the list begins after revision %d, but says %d and %v", next, whole.Compacted, whole.Losses)
		}
	})
}

func TestHistoryExplainsAnAuthorWithoutChanges(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := openShop(t, func(*node.Config) {})
		ann := s.shellOf(s.user("ann", client.Grants{Read: []string{"p/"}, Write: []string{"p/"}}))
		must(t, ann, "put p/a 1")
		expectOutput(t, s.shell, "history p/ -prefix -by anne", print.ExitNotFound, "there is no user anne")
		expectOutput(t, s.shell, "history p/ -prefix -by deploy", 0, "No change has the author deploy")
		expectOutput(t, s.shell, "history p/ -prefix -by deploy -since 1h", 0, "No change since then has the author")
		expectOutput(t, s.shell, "history p/ -prefix -by '(lease)'", 0, "No change has the author")
		expectOutput(t, ann, "history p/ -prefix -by anne", 0, "No change has the author anne") // ann sees no users
		orPanic(0, s.admin.RemoveUser(t.Context(), "ann"))
		expectOutput(t, s.shell, "history p/ -prefix -by ann", 0, "put p/a", "!No change")
	})
}
