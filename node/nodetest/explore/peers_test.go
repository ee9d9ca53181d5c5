package explore

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"kv/node"
	"kv/node/nodetest/testcluster"
	"kv/node/playground/memnet"
)

// Clusters whose nodes all run with -peers. They have names, as in Kubernetes.

// initTime is how long `kv init` runs. It waits for five election timeouts without a call from a cluster.
const initTime = 2 * attemptTime

// startPeers starts empty nodes that all list each other.
func (r *run) startPeers() {
	for i := 1; i <= r.voters; i++ {
		r.peers = append(r.peers, nth(i)+".test")
	}
	if r.security == "external" {
		r.secret = testcluster.WriteSecretWithoutCA(r.dir)
	} else if r.secured() {
		r.secret = testcluster.WriteSecret(r.dir)
	}
	for i := 1; i <= r.voters; i++ {
		r.newMachine(nth(i))
	}
	r.supervise()
}

// init runs `kv init` with the addresses of nodes, and reports whether a cluster serves.
func (r *run) init(names ...string) bool {
	err := r.initError(names...)
	return err == nil || r.restoredEarlier(err) && r.writes(attemptTime)
}

func (r *run) initError(names ...string) error {
	run := node.Init{SecretFile: r.secret, Network: operatorLink{r.network.Host(operatorIP), r}, DialOptions: r.tap("init")}
	if r.restores() {
		run.From = backupParts
	}
	for _, name := range names {
		run.Addresses = append(run.Addresses, fmt.Sprint(name, ".test:", node.DefaultKVPort))
	}
	run.Waiting = func(why error) { r.story.tell("operator: init at %s waits: %v", names, why) }
	ctx, cancel := context.WithTimeout(r.ctx, initTime)
	defer cancel()
	r.tasks.Go(func() { r.await(initTime, func() bool { return ctx.Err() != nil }) }) // for the supervisor
	cluster, err := run.Run(ctx)
	r.story.tell("operator: init at %s: %v", names, outcome(err))
	if err == nil {
		r.checkServes(cluster.ClusterID)
	}
	return err
}

// initTwice runs `kv init` at the first and at the last node at once.
func (r *run) initTwice() bool {
	var other sync.WaitGroup
	var done bool
	other.Go(func() { done = r.init("n1") })
	alsoDone := r.init(nth(r.voters))
	other.Wait()
	return done && alsoDone
}

// operatorLink is the network as `kv init` sees it. It implements dial.Network.
type operatorLink struct {
	memnet.Host
	run *run
}

func (l operatorLink) LookupHost(ctx context.Context, name string) ([]string, error) {
	return link{run: l.run}.LookupHost(ctx, name)
}

// wipe makes machines return at once with empty disks. After the loss of all disks, a new cluster may serve.
func (r *run) wipe(names ...string) {
	r.lose(names...)
	if r.disksKept(names...) == 0 {
		r.forgetCluster(nil)
	}
	for _, name := range names {
		r.newMachine(name)
	}
	r.supervise()
}

// wipeOthers wipes all machines but one, while that one is down and a job runs `kv init`. The first of the peers, which
// founds clusters, is always among those that are wiped.
func (r *run) wipeOthers(kept string) {
	if kept == "n1" {
		kept = nth(r.voters)
	}
	isEmpty := true
	if n := r.node(kept); n != nil {
		cluster, _ := n.Cluster()
		isEmpty = cluster == ""
	}
	if isEmpty { // or it is down, and may be empty
		r.wipe("n1")
		return
	}
	defer r.halt(sigkill, kept)()
	r.wipe(except(r.names(), kept)...)
	r.init("n1")
}

// disksKept returns how many machines have their first disk, apart from some.
func (r *run) disksKept(but ...string) int {
	names := except(r.names(), but...)
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(except(names, r.replaced...))
}

// keepsMajority reports whether a majority of the peers have their first disks, so that no write may be lost.
func (r *run) keepsMajority() bool { return r.peers != nil && r.disksKept() > r.voters/2 }

// forgetCluster lets another cluster serve, with some of the keys.
func (r *run) forgetCluster(kept []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.acknowledged = slices.Clone(kept)
	r.era++
	delete(r.facts, fact{kind: twoServe})
}

// waitsForInit starts the peers, at once or long before `kv init`.
func (r *run) waitsForInit() {
	r.startPeers()
	if r.seed%2 == 0 {
		r.await(6*time.Second, func() bool { return false })
	}
}
