package repl

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"kv/client"
	"kv/node/playground"
	"kv/repl/print"
)

// faultsOnScreen is how many lines about faults a report has on a terminal. The test's own error stands above the
// report, and must stay on the screen.
const faultsOnScreen = 5

// Report writes what somebody needs to know whose test has failed on a playground: the faults so far, and the
// timeline. If no node runs, it starts them, since the timeline is drawn from their events. On a terminal, the
// report is brief.
func Report(ctx context.Context, w io.Writer, cluster *playground.Cluster) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	c, err := client.Dial(cluster.Addresses())
	if err != nil {
		return err
	}
	defer c.Close()
	session := New(Config{Client: c, Playground: cluster, Out: w, Err: w, Format: print.Table})
	defer session.Close()

	brief := isTerminal(w)
	reportFaults(w, cluster.Actions(), brief)
	if !slices.ContainsFunc(cluster.Nodes(), func(n playground.NodeInfo) bool { return n.State == playground.Running }) {
		fmt.Fprint(w, "No node was running. They are started again for the timeline.\n")
		_, _ = session.Ask(ctx, "heal") // the timeline shows what is still wrong
		_, _ = session.Ask(ctx, "start all")
	}
	fmt.Fprint(w, "\nTimeline:\n")
	answer, err := session.Ask(ctx, "timeline -since 24h")
	if err != nil {
		session.Err.Error(err, "")
		return nil
	}
	timeline := answer.(interface{ DrawLeaders(int, bool) string })
	return session.Out.Line(timeline.DrawLeaders(session.Out.Width(), brief))
}

// reportFaults lists what was done to a playground, or only the end of it.
func reportFaults(w io.Writer, actions []playground.Action, brief bool) {
	switch {
	case len(actions) == 0:
		fmt.Fprint(w, "There were no faults.\n")
	case brief && len(actions) > faultsOnScreen:
		fmt.Fprintf(w, "Faults (the last %d of %d lines; with 2>FILE, the report has all):\n",
			faultsOnScreen, len(actions))
		actions = actions[len(actions)-faultsOnScreen:]
	default:
		fmt.Fprint(w, "Faults:\n")
	}
	for _, a := range actions {
		fmt.Fprintf(w, "%s  %s\n", a.Time.Format("15:04:05.000"), print.Visible(a.Text))
	}
}
