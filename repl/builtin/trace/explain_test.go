//go:build slow

package trace

import (
	"strconv"
	"strings"
	"testing"
	"time"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
	"kv/repl/command"
)

// recorded makes the trace of a member from lines: milliseconds, a kind, the first and the last
// index, and a peer or a revision.
func recorded(t *testing.T, member, lines string) command.Answer[recording] {
	t.Helper()
	a := command.Answer[recording]{Member: member}
	for line := range strings.Lines(strings.TrimSpace(lines)) {
		words := strings.Fields(line)
		after, err := time.ParseDuration(words[0] + "ms")
		if err != nil {
			t.Fatal(err)
		}
		s := &kvv1.TraceStep{Kind: kvv1.TraceStep_Kind(kvv1.TraceStep_Kind_value["KIND_"+strings.ToUpper(words[1])]), WallNs: at(0).Add(after).UnixNano()}
		s.FirstIndex, _ = strconv.ParseUint(words[2], 10, 64)
		s.LastIndex, _ = strconv.ParseUint(words[3], 10, 64)
		if len(words) > 4 {
			if s.FirstRevision, err = strconv.ParseUint(words[4], 10, 64); err != nil {
				s.Peer = words[4]
			}
			s.LastRevision = s.FirstRevision
		}
		a.Value.steps = append(a.Value.steps, s)
	}
	return a
}

// Two writes share entry 41; ours made revision 7. The leader sends it to n3 again, with the next.
const leaderTrace = `
	0.2  queued    41 41 7
	0.2  queued    41 41 8
	0.4  proposed  41 41 7
	0.5  written   41 41
	0.6  sent      41 41 n2
	0.6  sent      41 41 n3
	1.5  confirmed 41 41 n2
	1.7  durable   41 41
	1.8  committed 41 41
	1.9  applied   41 41
	1.91 answered  41 41 7
	1.92 answered  41 41 8
	2.5  written   42 42
	9.5  sent      41 42 n3
	9.9  confirmed 41 42 n3`

func writes(t *testing.T) map[string]write {
	done := write{key: "color", began: at(0), ended: at(0.0021), revision: 7, voters: []string{"n1", "n2", "n3"}}
	done.traces = []command.Answer[recording]{recorded(t, "n1", leaderTrace),
		recorded(t, "n2", "0.8 received 41 41 n1\n1.2 written 41 41\n1.3 durable 41 41\n20 committed 41 42\n21 applied 41 42"),
		recorded(t, "n3", "59.7 received 41 42 n1\n59.8 durable 41 42\n61 applied 41 42")}
	done.traces[2].Value.ahead = 50 * time.Millisecond

	late := done // the leader records its disk after the commit
	late.traces = []command.Answer[recording]{recorded(t, "n1", "0.5 written 41 41\n1.5 confirmed 41 41 n2\n1.6 committed 41 41\n1.7 durable 41 41\n1.8 answered 41 41 7"), {Member: "n2"}}

	alone := write{key: "color", began: at(0), ended: at(1), err: kverr.ErrTimeout, voters: done.voters}
	alone.traces = []command.Answer[recording]{
		recorded(t, "n1", "0.5 written 41 41\n0.6 sent 41 41 n2\n0.7 sent 41 41 n3\n1.5 durable 41 41\n500 sent 41 41 n2"),
		{Member: "n2"}, {Member: "n3", Err: kverr.ErrUnreachable}}
	return map[string]write{"done": done, "late-disk": late, "no-majority": alone}
}

func TestExplain(t *testing.T) {
	t.Parallel()
	for name, w := range writes(t) {
		steps, ok := w.steps()
		if !ok {
			t.Fatalf("%s: no member recorded the write", name)
		}
		golden(t, "explain-"+name, draw(t, name, steps, 100)+"\n\n"+draw(t, name, steps, 60)+"\n\n"+draw(t, name, steps, 50))
	}
	if w := (write{revision: 9, traces: writes(t)["done"].traces}); w.applied() {
		t.Error("a write that no member recorded was applied")
	}
}

// TestExplainSaysOnlyWhatIsKnown: the client of each write gets no answer, and n1 has written entry 41.
func TestExplainSaysOnlyWhatIsKnown(t *testing.T) {
	t.Parallel()
	const (
		written  = "1 written 41 41\n"
		own      = written + "2 durable 41 41\n"
		stores   = "2 received 41 41 n1\n3 durable 41 41\n"
		both     = written + "4 confirmed 41 41 n2\n5 confirmed 41 41 n3\n"
		notKnown = "Entry 41 is not known to be committed: "
		onlyN1   = notKnown + "n1 knows it to be on disk at 1 of 3 voters, and a majority is 2."
	)
	for name, c := range map[string]struct{ n1, n2, n3, want string }{
		"no follower has it": {own, "", "",
			"Entry 41 is not committed: it is on disk at 1 of 3 voters, and a majority is 2."},
		"the answer of n2 is lost": {own, stores, "", onlyN1},
		"the next leader commits it": {own, stores + "900 applied 41 42", "",
			"Entry 41 was committed, but it is not known when."},
		"the next leader replaces it": {own + "950 received 41 41 n2\n960 committed 41 41\n960 applied 41 41",
			"900 written 41 41\n901 durable 41 41\n905 applied 41 41", "902 received 41 41 n2\n906 applied 41 41",
			onlyN1},
		"the disk of the leader hangs": {both, stores, stores,
			notKnown + "n2 and n3 have it on disk, but the leader also waits for its own disk."},
		"the disk of the leader is slow": {both + "400 durable 41 41\n401 committed 41 41", stores, stores,
			"Entry 41 was committed after 401 ms, when n2, n3 and n1 had it on disk: a majority of the 3 voters. " +
				"n2 and n3 were a majority after 5.0 ms, but the leader also waits for its own disk."},
		"other clients write": {own + "3 written 42 42", stores, "",
			onlyN1 + " Entry 41 is the first of several new entries; it is not known which have the write."},
	} {
		w := write{key: "a", began: at(0), ended: at(1), err: kverr.ErrTimeout, voters: []string{"n1", "n2", "n3"}}
		w.traces = append(w.traces, recorded(t, "n1", c.n1), recorded(t, "n2", c.n2), recorded(t, "n3", c.n3))
		steps, _ := w.steps()
		if got := strings.Join(steps.Summary, " "); got != c.want {
			t.Errorf("%s:\ngot  %s\nwant %s", name, got, c.want)
		}
	}
}

func TestExplainPutsCausesFirst(t *testing.T) {
	t.Parallel()
	const leader = "4 written 41 41\n4 sent 41 41 n2\n4 durable 41 41\n4 confirmed 41 41 n2\n4 committed 41 41\n" +
		"4 answered 41 41 7"
	const want = "client put color, n1 in the log, n1 entry 41, n2 received, n2 on disk, n1 on disk, n2 stored, " +
		"n1 majority, n1 committed, n2 applied, n1 OK"
	for name, follower := range map[string]string{
		"all in one tick":    "4 received 41 41 n1\n4 durable 41 41\n4 applied 41 41",
		"n2's clock is slow": "3 received 41 41 n1\n3 durable 41 41\n3 applied 41 41",
	} {
		w := write{key: "color", began: at(0), ended: at(0.004), revision: 7, voters: []string{"n1", "n2", "n3"}}
		w.traces = []command.Answer[recording]{recorded(t, "n2", follower), recorded(t, "n1", leader)}
		all, _ := w.steps()
		var got []string
		for _, s := range all.Steps {
			got = append(got, s.At+" "+s.Text)
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("%s: the steps are %q", name, got)
		}
	}
}
