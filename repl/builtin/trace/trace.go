// Package trace has the commands that show how the cluster works: its events, the members' logs,
// who was leader and when, why there was an election or a write failed, and the steps of a write.
// The members record events, logs and traces; this package reads them from all members and turns
// them into sentences and drawings.
package trace

import (
	"github.com/fatih/color"

	"kv/repl/command"
	"kv/repl/print"
)

// Commands are the commands of this package.
var Commands = []*command.Command{listEvents, showLog, showTimeline, why, explain}

// noRaftLog is what all of them say on etcd.
const noRaftLog = "etcd does not show its Raft log or its elections; `every 1s members` shows the leader and the indexes"

// unlimited is how wide a drawing is where nothing limits it, as in a file.
const unlimited = 100

// widthOf returns the width for a drawing that was given width columns.
func widthOf(width int) int {
	if width <= 0 {
		return unlimited
	}
	return width
}

var (
	bold    = color.New(color.Bold).SprintFunc()
	bad     = color.New(color.FgRed).SprintFunc()
	good    = color.New(color.FgGreen).SprintFunc()
	warning = color.New(color.FgYellow).SprintFunc()
)

// fitsBeside reports whether a name leaves enough of a width for a drawing beside it; 0 sets no limit.
func fitsBeside(name string, width int) bool { return width <= 0 || print.Width(name) <= width/3 }

// labelOf returns a name, and the blanks up to the column at which its row of a drawing begins. If the name is too long
// for that, the row begins in the next line.
func labelOf(name string, column int) string {
	if print.Width(name) > column-2 {
		return name + "\n" + print.Pad("", column)
	}
	return print.Pad(name, column)
}
