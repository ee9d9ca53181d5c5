package keys

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"kv/client"
	"kv/repl/print"
	"kv/repl/syntax"
)

// versions is the answer of `history`: the changes of one key, newest first.
type versions []version

// version is a change in the history of a key.
type version struct {
	change
	Previous *pair `json:"previous,omitempty" head:"-"`
}

// View returns the answer for a person.
func (v versions) View() any { return versionsView{v} }

type versionsView struct{ all []version }

// versionRow is a version in a table.
type versionRow struct {
	Rev   uint64
	When  string
	Who   string `head:",omitempty"`
	Value print.State
	Lease client.LeaseID `head:",omitempty"`
}

func rowOf(c change) versionRow {
	value := print.State{Word: syntax.Quote(string(c.Value))}
	if c.Type == typeDelete {
		value = print.State{Word: "(key deleted)", Mood: typeDelete.Mood} // a value with a space has quotes
	}
	return versionRow{c.Revision, c.exact(), c.By, value, c.Lease}
}

// Fit implements print.Fitter. A table cuts values to the width of the terminal, and versions that differ behind the
// cut would look equal. So if the table does not fit, each version is drawn with what it has changed. Values may be
// large, so the versions are laid out one at a time.
func (v versionsView) Fit(width int) any {
	rows := eachOf(v.all, func(i int) versionRow { return rowOf(v.all[i].change) })
	if width == 0 {
		return rows
	}
	isLong := func(c version) bool { return len(c.Value) > utf8.UTFMax*width }
	if !slices.ContainsFunc(v.all, isLong) {
		var table strings.Builder
		_ = (&print.Printer{Out: &table, Format: print.Table, Color: true}).Value(rows, 0) // a Builder takes everything
		tooWide := func(row string) bool { return print.Width(row) > width }
		if !slices.ContainsFunc(strings.Split(table.String(), "\n"), tooWide) {
			return drawing{table.String()}
		}
	}
	return eachOf(v.all, func(i int) drawing { return drawing{strings.Join(v.linesOf(i), "\n")} })
}

// eachOf returns a list that makes the element for a version only when it is printed.
func eachOf[T any](all []version, element func(i int) T) print.List[T] {
	return func(yield func(T, error) bool) {
		for i := range all {
			if !yield(element(i), nil) {
				return
			}
		}
	}
}

// drawing is a text that is ready for the terminal.
type drawing struct{ text string }

// Draw implements print.Drawer.
func (d drawing) Draw(int) string { return d.text }

// linesOf returns the title of a version, and what the version has changed.
func (v versionsView) linesOf(i int) []string {
	c := v.all[i]
	title := fmt.Sprintf("%s  revision %d", print.Pad(c.Type.String(), len(typeDelete.Word)), c.Revision)
	if c.Type == typeDelete {
		return []string{title + "  " + c.signed(c.exact())}
	}
	lines := []string{fmt.Sprintf("%s  version %d  %s", title, c.Version, c.signed(c.exact()))}
	if i+1 < len(v.all) && v.all[i+1].Type == typePut {
		return append(lines, changesBetween(v.all[i+1].pair, c.pair)...)
	}
	return append(lines, wholeValue(c.pair)...)
}

func changesBetween(older, newer pair) []string {
	d := divergence{Change: keyChanged, From: &older, To: &newer}
	if d.isEqual() {
		return []string{print.Dim("@@ the same value @@")}
	}
	return d.withDiff().changes()
}

// wholeValue returns the lines of a version that has none before it.
func wholeValue(p pair) (lines []string) {
	if p.Lease != 0 {
		lines = append(lines, print.Dim("@@ "+leaseText(p.Lease)+" @@"))
	}
	value := []byte(p.Value)
	if !IsText(value) {
		return append(lines, print.Dim(fmt.Sprintf("@@ binary: %s @@", print.Size(len(value)))))
	}
	if indented, ok := print.IndentJSON(value); ok {
		value = indented
	}
	for line := range strings.Lines(string(value)) {
		lines = append(lines, diffLine(" "+strings.TrimSuffix(line, "\n")))
	}
	return lines
}
