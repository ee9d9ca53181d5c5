package backup

import (
	"bufio"
	"cmp"
	"container/heap"
	"errors"
	"io"
	"iter"
	"slices"
	"strings"
)

const (
	// runBytes is the memory in which a sorter sorts.
	runBytes = 8 << 20
	// entryBytes is about the memory that an entry takes beside its key and value.
	entryBytes = 96
)

// sorter sorts more entries than fit into memory, by key and then by number. It writes sorted runs to a spool and
// merges them. The zero value is empty.
type sorter struct {
	spool spool
	ends  []int64 // of the runs in the spool
	run   []entry // not yet in the spool
	bytes int     // of run
}

func compareEntries(a, b entry) int {
	return cmp.Or(strings.Compare(a.key, b.key), cmp.Compare(a.number, b.number))
}

func (s *sorter) add(e entry) {
	s.run = append(s.run, e)
	if s.bytes += len(e.key) + len(e.value) + entryBytes; s.bytes >= runBytes {
		s.endRun()
	}
}

func (s *sorter) endRun() {
	slices.SortFunc(s.run, compareEntries)
	for _, e := range s.run {
		s.spool.add(e)
	}
	clear(s.run)
	s.ends, s.run, s.bytes = append(s.ends, s.spool.size()), s.run[:0], 0
}

// all yields the entries in order.
func (s *sorter) all() iter.Seq2[entry, error] {
	s.endRun()
	s.run = nil
	return func(yield func(entry, error) bool) {
		var runs merge
		from := int64(0)
		for _, to := range s.ends {
			if from == to {
				continue
			}
			r := &run{in: s.spool.section(from, to)}
			if err := r.advance(); err != nil {
				yield(entry{}, err)
				return
			}
			heap.Push(&runs, r)
			from = to
		}
		for len(runs) > 0 && yield(runs[0].next, nil) {
			switch err := runs[0].advance(); {
			case err == nil:
				heap.Fix(&runs, 0)
			case errors.Is(err, io.EOF):
				heap.Pop(&runs)
			default:
				yield(entry{}, err)
				return
			}
		}
	}
}

// run is a sorted part of a spool that is being read.
type run struct {
	in   *bufio.Reader
	next entry
}

func (r *run) advance() (err error) {
	r.next, err = readEntry(r.in)
	return err
}

// merge is a heap of runs, ordered by their next entries.
type merge []*run

// Len implements heap.Interface.
func (m merge) Len() int { return len(m) }

// Less implements heap.Interface.
func (m merge) Less(i, j int) bool { return compareEntries(m[i].next, m[j].next) < 0 }

// Swap implements heap.Interface.
func (m merge) Swap(i, j int) { m[i], m[j] = m[j], m[i] }

// Push implements heap.Interface.
func (m *merge) Push(r any) { *m = append(*m, r.(*run)) }

// Pop implements heap.Interface.
func (m *merge) Pop() any {
	last := (*m)[len(*m)-1]
	*m = (*m)[:len(*m)-1]
	return last
}
