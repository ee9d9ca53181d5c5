package words

import (
	"testing"
)

func TestCount(t *testing.T) {
	t.Parallel()
	for want, got := range map[string]string{
		"1 key": Count(1, "key"), "0 keys": Count(0, "key"),
		"2 entries": Count(uint64(2), "entry"), "2 nodes": Count(2, "node"),
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
