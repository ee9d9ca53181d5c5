package storage

import (
	"bytes"
	"testing"
)

// A record is read back whole, also before the end of a longer one, and no flipped bit or missing end passes.
func FuzzCheckedData(f *testing.F) {
	f.Add([]byte("record"), []byte("the end of a longer one"), uint(13))
	f.Add([]byte{0, 0, 0, 0, 255, 255, 255, 255}, []byte{}, uint(63))
	f.Fuzz(func(t *testing.T, data, rest []byte, bit uint) {
		checkedData(data) // must not panic
		file := withChecksum(data)
		if got := checkedData(append(bytes.Clone(file), rest...)); !bytes.Equal(got, data) {
			t.Fatalf("read %q, want %q", got, data)
		}
		if got := checkedData(file[:len(file)-1]); got != nil {
			t.Fatalf("read %q from a short file", got)
		}
		file[bit/8%uint(len(file))] ^= 1 << (bit % 8)
		if got := checkedData(file); got != nil {
			t.Fatalf("read %q from a damaged file", got)
		}
	})
}
