package target

import (
	"context"
	"errors"
	"fmt"
	"time"

	"kv/client"
	"kv/proto/kverr"
	"kv/repl/print"
)

// A command renews its credentials before it runs, if that is due. The first attempt is short, because the cluster may
// be down. It includes the handshakes, so it is too short for a distant cluster, which gets a second attempt.
const firstRenewalTimeout, secondRenewalTimeout = time.Second, 2 * time.Second

// renew makes the first attempt. It does not warn of the cluster's errors, which the command reports by itself.
func (c Cluster) renew(dialed *client.Client) {
	began := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), firstRenewalTimeout)
	defer cancel()
	err := dialed.Renew(ctx)
	switch {
	case err == nil, c.renewalTimedOut == nil:
	case errors.As(err, new(*kverr.Error)):
		c.renewalTimedOut.Store(time.Since(began) >= firstRenewalTimeout)
	default:
		c.warnNotRenewed(dialed, err)
	}
}

// RenewAgain is called with the client from Dial once its command has succeeded. If the renewal in Dial has timed out,
// it makes the second attempt. It warns of a failure, unless the output is JSON or no member can be reached.
func (c Cluster) RenewAgain(ctx context.Context, dialed *client.Client, format print.Format) {
	if c.renewalTimedOut == nil || !c.renewalTimedOut.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, secondRenewalTimeout)
	defer cancel()
	err := dialed.Renew(ctx)
	if err == nil || errors.Is(err, client.ErrUnreachable) || errors.Is(err, context.Canceled) {
		return
	}
	if format != print.JSON && format != print.JSONLines {
		c.warnNotRenewed(dialed, err)
	}
}

func (c Cluster) warnNotRenewed(dialed *client.Client, err error) {
	if c.warn != nil {
		fmt.Fprintf(c.warn, "warning: the credentials expire on %s and were not renewed: %s\n",
			dialed.SavedCredentials().Leaf().NotAfter.Local().Format("2 Jan 2006 15:04"), print.Visible(err.Error()))
	}
}
