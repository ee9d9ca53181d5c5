package print

import (
	"encoding/json"
	"errors"
	"io"
	"iter"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// writes records the calls of Write.
type writes struct {
	mu   sync.Mutex
	all  []string
	fail error
}

func (w *writes) Write(b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.all = append(w.all, string(b))
	return len(b), w.fail
}

func (w *writes) count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.all)
}

func TestListsAreWrittenInBatches(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, format := range []Format{Plain, Unquoted, JSONLines, CSV} {
			var out writes
			if err := (&Printer{Out: &out, Format: format}).Value(make([]thing, 10_000), 0); err != nil {
				t.Fatal(err)
			}
			if lines := strings.Count(strings.Join(out.all, ""), "\n"); len(out.all) > 20 || lines < 10_000 {
				t.Errorf("%s: %d writes with %d lines", format, len(out.all), lines)
			}
			for _, text := range out.all {
				if !strings.HasSuffix(text, "\n") {
					t.Errorf("%s: a write ends within a line", format)
				}
			}
		}
	})
}

func TestSlowListAppearsAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var out writes
		slow := iter.Seq2[thing, error](func(yield func(thing, error) bool) {
			yield(thing{}, nil)
			time.Sleep(2 * batchDelay)
			if out.count() != 1 {
				t.Error("the first element waits for the second")
			}
			yield(thing{}, nil)
			yield(thing{}, io.ErrUnexpectedEOF)
		})
		err := (&Printer{Out: &out, Format: Plain}).Value(slow, 0)
		if !errors.Is(err, io.ErrUnexpectedEOF) || out.count() != 2 {
			t.Errorf("%d writes before the error %v", out.count(), err)
		}
	})
}

func TestListIsPrintedLikeAnyOtherSequence(t *testing.T) {
	t.Parallel()
	for _, end := range []error{nil, io.ErrUnexpectedEOF} {
		things := func(yield func(thing, error) bool) {
			if yield(thing{}, nil) && yield(thing{}, end) && end != nil {
				t.Error("the printer goes on after an error")
			}
		}
		for _, format := range []Format{Table, Plain, Unquoted, JSON, JSONLines, CSV} {
			var got, want strings.Builder
			err := (&Printer{Out: &got, Format: format}).Value(List[thing](things), 0)
			_ = (&Printer{Out: &want, Format: format}).Value(iter.Seq2[thing, error](things), 0)
			if !errors.Is(err, end) || got.String() != want.String() || got.Len() == 0 {
				t.Errorf("%s: got %q and %v, want %q and %v", format, &got, err, &want, end)
			}
		}
	}
}

func TestBatchReportsFailedWrite(t *testing.T) {
	t.Parallel()
	for _, n := range []int{1, 100_000} {
		out := writes{fail: io.ErrClosedPipe}
		if err := (&Printer{Out: &out, Format: JSON}).Value(make([]thing, n), 0); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("%d elements: %v", n, err)
		}
	}
}

func FuzzBytesInJSON(f *testing.F) {
	seeds := []string{"", "plain <&>", `"`, `\`, "\x7f", "\n", "é\u2028", "\u2029", "\b\f\x01", "\xff\xfe"}
	for _, seed := range seeds {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		got, _ := encoder{}.append(nil, Bytes(data))
		if want, _ := Bytes(data).MarshalJSON(); string(got) != string(want) {
			t.Errorf("got %s, want %s", got, want)
		}
		var want string
		encoded, _ := json.Marshal(string(data))
		if err := json.Unmarshal(encoded, &want); err != nil {
			t.Fatal(err)
		}
		if got, err := (encoder{}).cell(field{value: string(data)}); got != want || err != nil {
			t.Errorf("the string %q becomes %q, want %q: %v", data, got, want, err)
		}
	})
}
