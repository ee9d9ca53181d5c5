package target

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"kv/client"
	"kv/cmd/kv/internal/profile"
	"kv/repl/command"
	"kv/repl/print"
)

// checkLogin is for a command that uses a login at addresses which the login does not have. The cluster there may be
// the login's own, or one that `kv recover` has made from a copy: both accept the same credentials. The login learns
// the members' addresses only in the first case. In the second, checkLogin says that it stays as it is.
func (c Cluster) checkLogin(dialed *client.Client) {
	if c.Login == "" || c.Context != "" || !c.isOnCommandLine || c.warn == nil {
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

// BeginsAt reports whether an address is the first of a login. Its other addresses may lead to another cluster by now.
func BeginsAt(l profile.Login, address string) bool {
	return overlap([]string{command.First(l.Addresses)}, []string{address})
}

// LeadsTo reports whether a context has the cluster and the identity of a login.
func LeadsTo(c profile.Context, l profile.Login) bool {
	return (c.Credentials == l.File || !c.HasIdentity()) && overlap(Addresses(c.Addresses...), l.Addresses)
}

// IsDefault reports whether a command that names no cluster uses a login, at the login's cluster.
func IsDefault(ctx context.Context, l profile.Login) bool {
	next, err := Target{}.During(ctx).Choose(0)
	return err == nil && next.Credentials == l.File && overlap(next.Addresses, l.Addresses)
}
