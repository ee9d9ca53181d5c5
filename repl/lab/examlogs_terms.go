package lab

import (
	"slices"
	"strconv"
	"strings"
	"unicode"

	"kv/internal/words"
	"kv/node/playground"
)

var (
	// emptyPlace matches two commas, or two bars of a table, with no term between them.
	emptyPlace = words.Regexp(`,[\s\pZ]*,|\d[\t\pZ]*\|[\t\pZ]+\|[|\t\pZ]*\d`)
	// compoundEntry matches an entry that has more than a term, such as "3.1", "2:x" or "<2, 3, add>".
	compoundEntry = words.Regexp(`\d+[.:/][\pL\d]+|[<⟨(]\d+,[^<>⟨⟩()]*\pL[^<>⟨⟩()]*[>⟩)]|[<⟨]\d+, ?\d+[>⟩]`)
	// boxed matches a number that has brackets of its own.
	boxed  = words.Regexp(`[\[(]\s*\d+\s*[\])]`)
	digits = words.Regexp(`\d+`)
)

// parseTerms reads the log of one node.
//
// It refuses entries of two numbers, because courses disagree on their meaning: "1.1 2.1" has the terms 1 and 2 in one
// course, and two entries of term 1 in another.
func parseTerms(node, text string) ([]uint64, error) {
	if emptyPlace.MatchString(text) {
		return nil, badLogs("the log of %s has no term between two commas or bars, and a log has no gaps", node)
	}
	if entry := compoundEntry.FindString(text); entry != "" {
		return nil, badLogs("%s in the log of %s has more than a term; leave out indexes and commands",
			quoteShort(entry), node)
	}
	var terms []uint64
	for word := range strings.FieldsFuncSeq(text, isSeparator) {
		term, err := strconv.ParseUint(word, 10, 64)
		if err != nil || term < 1 || term > playground.MaxArrangedTerm {
			return nil, badLogs("%s in the log of %s is not a term from 1 to %d",
				quoteShort(word), node, playground.MaxArrangedTerm)
		}
		terms = append(terms, term)
	}
	if err := checkGroups(node, text, terms); err != nil {
		return nil, err
	}
	if len(terms) > playground.MaxArrangedEntries {
		return nil, badLogs("the log of %s has more than %d entries, the limit", node, playground.MaxArrangedEntries)
	}
	return terms, nil
}

// isSeparator reports whether a character may stand between two terms. Those include the quotes of a word processor,
// which the shell leaves in the text.
func isSeparator(r rune) bool {
	return unicode.IsSpace(r) || strings.ContainsRune(",;|[]()“”‘’•", r)
}

// gap is the kind of separator between two numbers.
type gap int

const (
	blank gap = iota
	comma
	bar
	newline
	bracket
)

func gapOf(separators string) gap {
	switch {
	case strings.ContainsAny(separators, "[]()"):
		return bracket
	case strings.Contains(separators, ","): // a log may continue in the next line after a comma
		return comma
	case strings.Contains(separators, "\n"):
		return newline
	case strings.ContainsAny(separators, "|;"):
		return bar
	}
	return blank
}

// checkGroups refuses a log whose separators suggest that some of its numbers are not its terms. A new group of numbers
// begins at each gap that differs from the first gap.
//
//	(1,1) (2,1)    pairs of an index and a term
//	1(1) 1(2)      the same, with one number of each pair in brackets
//	1,1,2 1,1      a second log whose name is missing
//	1 1 2 (3)      a remark, such as the node's current term; a row of indexes below the log is one, too
func checkGroups(node, text string, numbers []uint64) error {
	before := digits().Split(text, -1) // before[i] stands before numbers[i]
	sizes, hasOther := []int{1}, false
	for i := 1; i < len(numbers); i++ {
		kind := gapOf(before[i])
		if kind == gapOf(before[1]) {
			sizes[len(sizes)-1]++
			continue
		}
		sizes = append(sizes, 1)
		hasOther = hasOther || kind == bracket || kind == newline || numbers[i] == numbers[0]
	}
	shown := quoteShort(strings.TrimSpace(text))
	boxes := len(boxed.FindAllString(text, -1))
	isPartlyBoxed := boxes > 0 && boxes < len(numbers)
	switch {
	case len(sizes) == 1 && !isPartlyBoxed, isGroupedForReading(before, numbers):
		return nil
	case 2*boxes == len(numbers), slices.Min(sizes) == 2 && slices.Max(sizes) == 2:
		return badLogs("the log of %s, %s, has pairs of numbers; leave out the indexes", node, shown)
	case hasOther || gapOf(before[1]) == bracket:
		return badLogs("the log of %s, %s, has several groups of numbers; give each log a name, and leave out "+
			"numbers that are not terms of entries", node, shown)
	}
	return nil
}

// isGroupedForReading reports whether the groups of a log only help the reader. Either one bar marks the committed
// entries, as in "1 1 | 2 2", or each term has a group of its own, as in "1,1 4,4". The log "1,1 2,2" is not among
// them, because it also reads as the indexes 1 and 2 with their terms. before[i] stands before numbers[i].
func isGroupedForReading(before []string, numbers []uint64) bool {
	gaps := make(map[gap]int)
	isByTerm, skipsTerm := true, false
	for i := 1; i < len(numbers); i++ {
		kind := gapOf(before[i])
		gaps[kind]++
		isByTerm = isByTerm && (kind == gapOf(before[1])) == (numbers[i] == numbers[i-1])
		skipsTerm = skipsTerm || numbers[i] > numbers[i-1]+1
	}
	if !slices.IsSorted(numbers) || gaps[bracket]+gaps[newline] > 0 {
		return false
	}
	hasCommitBar := gaps[bar] == 1 && len(gaps) == 2 && !strings.Contains(strings.Join(before[1:len(numbers)], ""), ";")
	return hasCommitBar || (isByTerm && skipsTerm)
}
