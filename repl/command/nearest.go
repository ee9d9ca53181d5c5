package command

import (
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"
)

// Nearest returns the candidate that word is most likely a misspelling of, "" if there is none. A candidate that begins
// with the word comes first. Any other may differ by one edit, or by two if one of the words has six letters or more.
func Nearest(word string, candidates []string) string {
	near := slices.DeleteFunc(slices.Clone(candidates), func(c string) bool { return !strings.HasPrefix(c, word) })
	if len(near) == 0 {
		near = slices.DeleteFunc(slices.Clone(candidates), func(c string) bool {
			allowed := 1
			if max(len(word), len(c)) >= 6 {
				allowed = 2
			}
			return edits(word, c) > min(allowed, len(word)-1)
		})
	}
	if word == "" || len(near) == 0 {
		return ""
	}
	return slices.MinFunc(near, func(a, b string) int { return edits(word, a) - edits(word, b) })
}

// edits returns the edit distance of two words. Two swapped letters, as in gte and get, count as one edit.
func edits(a, b string) int {
	distance := levenshtein.ComputeDistance(a, b)
	if distance == 2 && slices.Equal(slices.Sorted(strings.SplitSeq(a, "")), slices.Sorted(strings.SplitSeq(b, ""))) {
		return 1
	}
	return distance
}
