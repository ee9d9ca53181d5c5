package fsm

import (
	"fmt"
	"testing"

	kvv1 "kv/proto/kv/v1"
)

// withPast returns a machine with a number of changes in some busy folders. Up to 100,000 are in the history, and the
// others have gone to the archive. quiet/ has 30 earlier changes. The key busy/0/once has changed only at a revision
// that is the oldest of the history or, if there is an archive, right before that.
func withPast(b *testing.B, changes, folders int) (m *Machine, once uint64) {
	m = New(Options{})
	at(b, m, 1, raiseTo(kvv1.ProtocolVersion))
	for i := range 30 {
		at(b, m, 2, putCommand(fmt.Sprint("quiet/", i%10), "v"))
	}
	for i := range changes {
		if i == max(changes-100_000, 0) {
			at(b, m, 3+i/1000, putCommand("busy/0/once", "v"))
			once = m.Revision()
		}
		at(b, m, 3+i/1000, putCommand(fmt.Sprint("busy/", i%folders, "/", i%997), "v"))
	}
	if changes > 100_000 {
		at(b, m, 3+changes/1000, archiveCommand(once+1, defaultArchiveBytes, 0))
	}
	return m, once
}

// BenchmarkSmallQuestions times questions with small answers. With a full history and archive, each should take about
// as long as with 1,000 changes.
func BenchmarkSmallQuestions(b *testing.B) {
	for _, size := range []struct{ changes, folders int }{{1000, 3}, {200_000, 3}, {200_000, 20_000}} {
		m, once := withPast(b, size.changes, size.folders)
		newest := func(prefix string) func(*View) bool {
			return func(v *View) bool {
				n := 0
				for range v.ChangesBackward(prefixed(prefix), 1, v.revision) {
					if n++; n == 20 {
						return true
					}
				}
				return false
			}
		}
		undo := func(revision uint64) func(*View) bool {
			return func(v *View) bool {
				found, _ := v.DifferencesOf(revision, 0, Undoer{})
				return len(found) == 1
			}
		}
		for name, isAnswered := range map[string]func(*View) bool{
			"all": newest(""), "busy": newest("busy/"), "quiet": newest("quiet/"),
			"undo busy": undo(once), "undo quiet": undo(2),
			"time": func(v *View) bool { return v.SpanOf(minute(3), minute(1000)).IsClear() },
		} {
			b.Run(fmt.Sprintf("%s/changes=%d/folders=%d", name, size.changes, size.folders), func(b *testing.B) {
				v := m.View()
				defer v.Release()
				for b.Loop() {
					if !isAnswered(v) {
						b.Fatal("no answer")
					}
				}
			})
		}
	}
}

// BenchmarkListsInATxn times a transaction of 9,800 puts with lists of one key among them. The lists should at most
// double its time.
func BenchmarkListsInATxn(b *testing.B) {
	for _, lists := range []int{0, 127} {
		req := new(kvv1.TxnRequest)
		for i := range 9800 {
			key := fmt.Sprintf("%x", benchKey(i))
			req.Success = append(req.Success, putOp(key, "v"))
			if i%77 == 76 && i/77 < lists {
				list := &kvv1.ListRequest{Range: &kvv1.Range{From: []byte(key)}, Limit: 1}
				req.Success = append(req.Success, &kvv1.RequestOp{Request: &kvv1.RequestOp_List{List: list}})
			}
		}
		data := must(txnCommand(req))
		b.Run(fmt.Sprint("lists=", lists), func(b *testing.B) {
			since := cpu(b)
			for b.Loop() {
				if err := do(b, New(Options{}), data).Err; err != nil {
					b.Fatal(err)
				}
			}
			reportCPU(b, since, b.N)
		})
	}
}
