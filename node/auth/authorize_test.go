//go:build slow

package auth

import (
	"bytes"
	"slices"
	"testing"

	"pgregory.net/rapid"

	kvv1 "kv/proto/kv/v1"
)

// A range that is not empty is allowed if and only if all its keys have the prefix.
func TestRangeWithinPrefix(t *testing.T) {
	// The keys are longer than the bounds and have more byte values, so a range that leaves a prefix has a key outside it.
	all := [][]byte{{}}
	for i := 0; len(all[i]) < 4; i++ {
		for _, b := range []byte{0, 1, 2, 0xfe, 0xff} {
			all = append(all, append(slices.Clone(all[i]), b))
		}
	}
	bound := rapid.SliceOfN(rapid.SampledFrom([]byte{0, 1, 0xfe, 0xff}), 0, 3)
	rapid.Check(t, func(t *rapid.T) {
		from, to := bound.Draw(t, "from"), bound.Draw(t, "to")
		inside := slices.DeleteFunc(slices.Clone(all), func(key []byte) bool {
			return bytes.Compare(key, from) < 0 || len(to) > 0 && bytes.Compare(key, to) >= 0
		})
		prefixes := [][]byte{bound.Draw(t, "prefix")}
		for n := range len(from) + 1 {
			prefixes = append(prefixes, from[:n])
		}
		for _, prefix := range prefixes {
			want := !slices.ContainsFunc(inside, func(key []byte) bool { return !bytes.HasPrefix(key, prefix) })
			if got := (keys{within: &kvv1.Range{From: from, To: to}}).havePrefix(prefix); got != want && len(inside) > 0 {
				t.Fatalf("prefix %x: got %t, want %t", prefix, got, want)
			}
		}
	})
}
