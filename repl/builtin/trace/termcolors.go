package trace

import (
	"cmp"
	"maps"
	"slices"

	"github.com/fatih/color"
)

// termPalette has no red, which means a conflict or a loss.
var termPalette = []color.Attribute{color.FgCyan, color.FgGreen, color.FgYellow, color.FgMagenta, color.FgHiBlue}

// termColors has the color of each term in a drawing.
type termColors map[uint64]color.Attribute

// colorsOfTerms chooses the colors for rows of terms that stand below each other, with 0 for an empty place. A term
// never has the color of the term before it in a row. If the palette allows it, a term also differs from the terms
// above and below it. The choice depends only on lower terms, so colors stay while the logs grow.
func colorsOfTerms(rows ...[]uint64) termColors {
	// The cost of a color for a term is the sum of its costs for the terms that have the color already.
	const sameRow, sameColumn = 100, 1
	costs := make(map[uint64]map[uint64]int) // by the higher term, and then by the lower one
	add := func(a, b uint64, cost int) {
		high, low := max(a, b), min(a, b)
		if costs[high] == nil {
			costs[high] = make(map[uint64]int)
		}
		costs[high][low] = max(costs[high][low], cost)
	}
	for i, row := range rows {
		for j, term := range row {
			add(term, 0, 0)
			if j > 0 {
				add(term, row[j-1], sameRow)
			}
			if i > 0 && j < len(rows[i-1]) {
				add(term, rows[i-1][j], sameColumn)
			}
		}
	}
	delete(costs, 0)
	colors := make(termColors)
	for _, term := range slices.Sorted(maps.Keys(costs)) {
		total := make(map[color.Attribute]int)
		for lower, cost := range costs[term] {
			total[colors[lower]] += cost
		}
		usual := term % uint64(len(termPalette))
		choices := slices.Concat(termPalette[usual:], termPalette[:usual])
		byCost := func(a, b color.Attribute) int { return cmp.Compare(total[a], total[b]) }
		colors[term] = slices.MinFunc(choices, byCost)
	}
	return colors
}

// paint colors a text that belongs to a term.
func (c termColors) paint(term uint64, text string) string {
	return color.New(cmp.Or(c[term], termPalette[term%uint64(len(termPalette))])).Sprint(text)
}
