package target

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"kv/client"
	"kv/proto/words"
	"kv/repl/print"
)

// checkLogin is for a command that uses a login at addresses which the login does not have. The cluster there may be
// the login's own, or one that `kv recover` has made from a copy: both accept the same credentials. The login learns
// the members' addresses only in the first case. In the second, checkLogin says that it stays as it is.
func (c Cluster) checkLogin(dialed *client.Client) {
	if c.Login == "" || c.Context != "" || c.Target.Addr == "" || c.warn == nil {
		return
	}
	known := dialed.Credentials().Addresses
	if len(known) == 0 || slices.ContainsFunc(c.Addresses, func(a string) bool { return slices.Contains(known, a) }) {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	isNew := func(m client.MemberStatus) bool { return m.KVAddress != "" && !slices.Contains(known, m.KVAddress) }
	members, err := dialed.Members(ctx)
	if err != nil || !slices.ContainsFunc(members.Members, isNew) { // the command reports an error by itself
		return
	}
	if answersAtAny(ctx, dialed, members.ClusterID, known) {
		_, _ = dialed.Members(ctx) // now the login learns from the answer; otherwise it does so next time
		return
	}
	address := strings.Join(c.Addresses, ",")
	fmt.Fprintln(c.warn, print.Visible(fmt.Sprintf("warning: the cluster at %s does not answer at the addresses of "+
		"your login, so commands without an address still go to %s. To change that, run:\n"+
		"  kv context add NAME %[1]s\n  kv context use NAME", address, strings.Join(known, ", "))))
}

// answersAtAny reports whether a member of the cluster with an ID answers at one of some addresses.
func answersAtAny(ctx context.Context, dialed *client.Client, clusterID string, addresses []string) bool {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make([]bool, len(addresses))
	var asking sync.WaitGroup
	for i, address := range addresses {
		asking.Go(func() {
			status, err := dialed.Status(ctx, address)
			if err == nil && status.ClusterID == clusterID {
				answers[i] = true
				cancel()
			}
		})
	}
	asking.Wait()
	return slices.Contains(answers, true)
}

// MissedLogin returns the advice for a command that a node has refused, although its user is logged in; otherwise "".
// On loopback, Choose takes a login only if a node shows the login's CA, so it takes none just before the node starts.
func (c Cluster) MissedLogin() string {
	if c.Credentials != "" {
		return ""
	}
	now, _ := c.Target.Choose(c.Timeout, io.Discard) // a failure chooses no login
	if now.Login == "" {
		return ""
	}
	return "kv has not used your login, because the node did not answer at first. Repeat the command, " +
		"or add -context " + words.ShellWord(now.Login) + " in place of any address."
}
