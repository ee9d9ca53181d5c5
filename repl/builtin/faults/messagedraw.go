package faults

import (
	"fmt"
	"slices"
	"strings"

	"github.com/fatih/color"

	"kv/node/playground/faultnet"
	"kv/repl/print"
)

// messageList is the answer of `messages`, `deliver` and `discard`.
type messageList []message

// View returns the messages as a person sees them.
func (l messageList) View() any {
	if len(l) == 0 {
		return []message{}
	}
	return messageDrawing(l)
}

// messageDrawing shows each message with its fields under their names in the Raft paper.
type messageDrawing []message

// Draw implements print.Drawer.
func (d messageDrawing) Draw(width int) string {
	idWidth := 0
	for _, m := range d {
		idWidth = max(idWidth, len(m.label()))
	}
	var lines []string
	for _, m := range d {
		id := m.label()
		for _, line := range m.lines(max(width-idWidth, 0)) {
			lines = append(lines, print.Pad(id, idWidth)+line)
			id = ""
		}
	}
	return strings.Join(lines, "\n")
}

// label returns the ID with a gap behind it. It is "" for a message that has ended, whose ID no command takes.
func (m message) label() string {
	if m.ended != nil {
		return ""
	}
	return fmt.Sprint(m.ID, "  ")
}

// lines returns the title of a message, its fields, its entries, and the reason of an answer. The fields follow in the
// first line if all of them fit there.
func (m message) lines(width int) []string {
	var fields, entries []string
	for _, f := range m.original.Fields() {
		switch {
		case f.Name == "entries" && m.Entries > 0:
			entries = strings.Split(f.Text, "\n")
		case f.Value == false:
			fields = append(fields, print.Dim(f.Name)+" "+color.RedString(f.Text))
		default:
			fields = append(fields, print.Dim(f.Name)+" "+f.Text)
		}
	}
	lines := pack(m.title(), width)
	if all := pack(append(m.title(), fields...), width); len(all) == 1 {
		lines = all
	} else {
		lines = append(lines, pack(fields, width)...)
	}
	const name = "entries "
	for i, text := range entries {
		label := print.Pad("", len(name))
		if i == 0 {
			label = print.Dim(name)
		}
		lines = append(lines, strings.Split(print.Wrap(label+print.Visible(text), width, len(name)+2), "\n")...)
	}
	return slices.Concat(lines, quote(m.Reason, color.FgYellow, width), quote(m.whyGranted, color.FgGreen, width))
}

// quote returns the lines of what a node says, and none for "".
func quote(words string, ink color.Attribute, width int) (lines []string) {
	if words == "" {
		return nil
	}
	for line := range strings.SplitSeq(print.Wrap(`"`+print.Visible(words)+`"`, width, 1), "\n") {
		lines = append(lines, color.New(ink).Sprint(line))
	}
	return lines
}

// title returns the state of a message unless it is held, its direction and its call.
func (m message) title() (parts []string) {
	switch m.State {
	case faultnet.Held:
	case faultnet.Waiting:
		parts = append(parts, print.Dim("waiting "+m.Age.String()))
	default:
		parts = append(parts, print.Dim(m.State))
	}
	call := color.New(color.Bold).Sprint(m.RPC)
	if m.Response {
		call += " reply"
	}
	if m.Kind == faultnet.Heartbeat || m.Kind == faultnet.Forwarded {
		call += " (" + string(m.Kind) + ")"
	}
	return append(parts, m.From+" → "+m.To, call)
}

// pack joins parts to as few lines as fit into a width; 0 sets no limit.
func pack(parts []string, width int) (lines []string) {
	for _, part := range parts {
		last := len(lines) - 1
		if last >= 0 && (width == 0 || print.Width(lines[last])+2+print.Width(part) <= width) {
			lines[last] += "  " + part
		} else {
			lines = append(lines, part)
		}
	}
	return lines
}
