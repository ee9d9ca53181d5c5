//go:build slow

package trace

import "testing"

func TestTermsThatFollowEachOtherDiffer(t *testing.T) {
	t.Parallel()
	for low := uint64(1); low < 99; low++ {
		for high := low + 1; high <= 99; high++ {
			if colors := colorsOfTerms([]uint64{low, low, high}); colors[low] == colors[high] {
				t.Fatalf("terms %d and %d have the same color", low, high)
			}
		}
	}
}

func TestColorsOfFigure7(t *testing.T) {
	t.Parallel()
	rows := [][]uint64{
		{1, 1, 1, 4, 4, 5, 5, 6, 6, 6}, {1, 1, 1, 4, 4, 5, 5, 6, 6}, {1, 1, 1, 4}, {1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6},
		{1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7}, {1, 1, 1, 4, 4, 4, 4}, {1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3},
		{1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 8, 8},
	}
	colors := colorsOfTerms(rows...)
	for i, row := range rows {
		for j, term := range row {
			neighbors := []uint64{row[max(j-1, 0)]}
			if i > 0 && j < len(rows[i-1]) {
				neighbors = append(neighbors, rows[i-1][j])
			}
			for _, other := range neighbors {
				if other != term && colors[other] == colors[term] {
					t.Errorf("in row %d, term %d has the color of its neighbor %d", i+1, term, other)
				}
			}
		}
	}
}
