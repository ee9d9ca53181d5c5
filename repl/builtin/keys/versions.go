package keys

import (
	"fmt"
	"slices"
	"strings"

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
	return versionRow{c.Revision, c.age(), c.By, value, c.Lease}
}

// Draw implements print.Drawer. A table cuts values to the width of the terminal, and versions that differ behind the
// cut would look equal. So if the table does not fit, each version is drawn with what it has changed.
func (v versionsView) Draw(width int) string {
	rows := make([]versionRow, len(v.all))
	for i, c := range v.all {
		rows[i] = rowOf(c.change)
	}
	var table strings.Builder
	_ = (&print.Printer{Out: &table, Format: print.Table, Color: true}).Value(rows, 0) // a Builder takes everything
	tooWide := func(row string) bool { return print.Width(row) > width }
	if width == 0 || !slices.ContainsFunc(strings.Split(table.String(), "\n"), tooWide) {
		return table.String()
	}
	var lines []string
	for i, c := range v.all {
		title := fmt.Sprintf("%s  revision %d", print.Pad(c.Type.String(), len(typeDelete.Word)), c.Revision)
		if c.Type == typeDelete {
			lines = append(lines, title+"  "+c.signed(c.age()))
			continue
		}
		lines = append(lines, fmt.Sprintf("%s  version %d  %s", title, c.Version, c.signed(c.age())))
		if i+1 < len(v.all) && v.all[i+1].Type == typePut {
			lines = append(lines, changesBetween(v.all[i+1].pair, c.pair)...)
		} else {
			lines = append(lines, wholeValue(c.pair)...)
		}
	}
	return strings.Join(lines, "\n")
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
