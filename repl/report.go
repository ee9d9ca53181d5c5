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

// Report writes what somebody needs to know whose test has failed on a playground: the faults so far, and the
// timeline. If no node runs, it starts them, since the timeline is drawn from their events.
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

	fmt.Fprint(w, "Faults:\n")
	session.Run(ctx, "faults -all")
	if !slices.ContainsFunc(cluster.Nodes(), func(n playground.NodeInfo) bool { return n.State == playground.Running }) {
		fmt.Fprint(w, "No node was running. They are started again for the timeline.\n")
		_, _ = session.Ask(ctx, "heal") // the timeline shows what is still wrong
		_, _ = session.Ask(ctx, "start all")
	}
	fmt.Fprint(w, "\nTimeline:\n")
	session.Run(ctx, "timeline -since 24h")
	return nil
}
