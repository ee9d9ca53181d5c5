package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"kv/internal/dial"
	"kv/node/auth"
	"kv/node/consensus"
	"kv/node/fsm"
	"kv/node/members/safeguard"
	"kv/node/storage"
	"kv/node/transport"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Recovery creates a new cluster from the data directory of a member whose cluster has lost its
// majority for good. It holds the directory until Close.
type Recovery struct {
	// Name is the member's, ClusterName and ClusterID are its cluster's.
	Name, ClusterName, ClusterID string
	// LastIndex and LastTerm are of the last log entry. LastTime is when the leader proposed it,
	// zero if unknown.
	LastIndex, LastTerm uint64
	LastTime            time.Time
	// Keys and Revision are those of the store with all entries applied.
	Keys     int
	Revision uint64
	// Voters are the names of the voters.
	Voters []string
	// Learner: the member is a permanent learner. No write has waited for it, so it may lack confirmed writes.
	Learner bool
	// Removed and Diverged say that the member has stopped for good, and has marked its directory.
	Removed, Diverged bool
	// Lost names the parts that the directory has lost, so that its member does not start. It is nil if there are none.
	// Otherwise the fields above describe what is left, and members that have joined since may be unknown.
	Lost error
	// Secured is true if the cluster requires certificates.
	Secured bool

	tcp      dial.TCP
	dir      *storage.Dir
	stores   *storage.Stores
	survivor *consensus.Survivor
	id       storage.Identity
}

// probeWithin is how long another member may take to answer.
const probeWithin = time.Second

// OpenRecovery reads a data directory and checks that a cluster can be recovered from it. It changes no data. It
// refuses a directory that is in use or has wrong bytes, one of a node that waits, one of a member that is still
// joining, and one of a cluster that another member still runs for.
func OpenRecovery(ctx context.Context, dataDir string) (*Recovery, error) {
	return Config{DataDir: dataDir}.OpenRecovery(ctx)
}

// OpenRecovery is the function OpenRecovery with the DataDir, DiskHook and Network of a configuration. For tests.
func (c Config) OpenRecovery(ctx context.Context) (_ *Recovery, err error) {
	dataDir := c.DataDir
	if files, err := os.ReadDir(dataDir); err != nil {
		return nil, fmt.Errorf("open data directory: %w", err)
	} else if len(files) == 0 {
		return nil, fmt.Errorf("%s is empty", dataDir)
	} else if _, _, err := storage.Inspect(dataDir); errors.Is(err, fs.ErrNotExist) { // OpenDir might make it one
		return nil, fmt.Errorf("%s is not a kv data directory: %w", dataDir, err)
	}
	r := &Recovery{tcp: dial.TCP{Network: c.Network}}
	defer func() {
		if err != nil {
			r.Close()
		}
	}()
	if r.dir, err = storage.OpenDir(dataDir, c.DiskHook); errors.Is(err, storage.ErrLocked) {
		return nil, fmt.Errorf("%w: stop the node first", err)
	} else if err != nil {
		return nil, err
	}
	r.id, err = r.dir.Identity()
	damaged := err
	switch {
	case errors.Is(err, storage.ErrCorrupt):
	case err != nil:
		return nil, err
	case r.id.ClusterID == "":
		return nil, fmt.Errorf("%s has no data to recover: its node never belonged to a cluster", dataDir)
	}
	if err := r.readStores(damaged != nil); err != nil {
		return nil, adviseOnDamage(err, r.dir, removeDamage)
	}
	if r.id.Founding && r.Lost == nil {
		const text = "%s has no data to recover: its cluster was never completely created; start it with kv node"
		return nil, fmt.Errorf(text, dataDir)
	}
	if damaged != nil {
		// Only the log of a single member shows whose it is.
		servers := r.survivor.Servers
		if len(servers) != 1 {
			err := fmt.Errorf("%w; only a copy of that file can say which of the members this is", damaged)
			return nil, adviseOnDamage(err, r.dir, restoreBackup)
		}
		r.Lost = errors.Join(damaged, r.Lost)
		r.id.Name, r.id.Incarnation, _ = strings.Cut(servers[0].ID, "@")
		r.id.ClusterID, r.id.ClusterName = r.survivor.State.Cluster()
		r.id.Migrated, r.id.Secured = r.survivor.State.Migrated(), hasKeys(r.dir)
	}
	r.Secured = r.id.Secured
	r.Name, r.ClusterName, r.ClusterID = r.id.Name, r.id.ClusterName, r.id.ClusterID
	r.LastIndex, r.LastTerm, r.LastTime = r.survivor.LastIndex, r.survivor.LastTerm, r.survivor.LastTime
	r.Keys, r.Revision = r.survivor.State.Stats().Keys, r.survivor.State.Revision()
	for _, server := range r.survivor.Servers {
		if server.Voter {
			r.Voters = append(r.Voters, server.Name())
		}
	}
	own, _ := r.survivor.State.Member(r.Name)
	r.Learner = own.GetStaysLearner() && own.GetIncarnation() == r.id.Incarnation && !slices.Contains(r.Voters, r.Name)
	mark := safeguard.ReadMark(r.dir, r.Name)
	// A voter that is only given up is recovered like any other voter, because its cluster may serve again.
	isOneOfVoters := len(r.Voters) > 1 && slices.Contains(r.Voters, r.Name)
	r.Removed, r.Diverged = r.id.Removed, mark.Stopped() != nil || (mark.GivenUp() != nil && !isOneOfVoters)
	switch {
	case r.id.Recovering:
		return r, nil
	case r.LastIndex == 0 && r.Lost != nil:
		return nil, adviseOnDamage(fmt.Errorf("%s has no data to recover: %w", dataDir, r.Lost), r.dir, restoreBackup)
	case r.LastIndex == 0:
		return nil, fmt.Errorf("%s has no data to recover: its member never received the log", dataDir)
	case r.Diverged: // it has what the running members lack
		return r, nil
	}
	if _, err := r.keyring(); errors.Is(err, storage.ErrCorrupt) {
		return nil, adviseOnDamage(errors.Join(damaged, err), r.dir, restoreBackup)
	}
	switch {
	case damaged != nil:
		return r, r.probe(ctx, "")
	case r.Removed, r.Lost != nil: // the lost entries may have made a learner a voter
		return r, r.probe(ctx, r.Name)
	case r.Learner:
	case !slices.Contains(r.Voters, r.Name):
		return nil, fmt.Errorf("%s does not vote and may lack most of the data; recover a voter: %q", r.Name, r.Voters)
	case len(r.Voters) == 1:
		return nil, fmt.Errorf("there is nothing to recover: %s is the only voter of its cluster; start it with kv node", r.Name)
	}
	return r, r.probe(ctx, r.Name)
}

// readStores reads the snapshot and the log, or what is left of them.
func (r *Recovery) readStores(lacksIdentity bool) (err error) {
	if r.stores, err = r.dir.ReadStores(storage.Options{}); err != nil {
		return err
	}
	r.survivor, err = consensus.ReadSurvivor(r.stores)
	if lacksIdentity && errors.Is(err, fsm.ErrStopped) { // the identity would have said that the log has protocol 1
		r.stores.Migrated = true
		r.survivor, err = consensus.ReadSurvivor(r.stores)
	}
	if r.Lost = r.stores.Lost; r.Lost != nil && err == nil {
		r.survivor.Servers = knownServers(r.dir)
	}
	return err
}

// probe returns an error if a member of the cluster other than self runs: there may be a majority,
// or newer data.
func (r *Recovery) probe(ctx context.Context, self string) error {
	keyring, err := r.keyring()
	if err != nil {
		return err
	}
	advice := "if a majority of the voters is left, start this one with kv node; " +
		"otherwise stop that member, and recover the one with the newer log"
	if r.Lost != nil {
		advice = "start all other voters, and replace this damaged member; only if a majority is lost for good, " +
			"stop them all, and recover the one with the newest log; see " + recoveryPage
	}
	if r.Removed {
		advice = "if that member has the data, join it with -join and a new data directory; " +
			"otherwise stop it, and run kv recover again"
	}
	clusterIDs := []string{r.ClusterID}
	if id, _ := r.survivor.State.Cluster(); r.Lost == nil && id != "" && id != r.ClusterID {
		clusterIDs = append(clusterIDs, id) // the identity is a copy from before an earlier recovery
	}
	var probes sync.WaitGroup
	running := make(chan error, len(r.survivor.Servers))
	for _, s := range r.survivor.Servers { // not the member table: a member that is being removed is not in it
		if s.Name() == self {
			continue
		}
		probes.Go(func() {
			runsIn := func(clusterID string) bool { return r.runsAt(ctx, s.Address, clusterID, keyring) }
			if slices.ContainsFunc(clusterIDs, runsIn) {
				row, _ := r.survivor.State.Member(s.Name())
				address := cmp.Or(row.GetKvAddress(), s.Address)
				running <- fmt.Errorf("member %q of this cluster runs at %s: %s", s.Name(), address, advice)
			}
		})
	}
	probes.Wait()
	close(running)
	return <-running
}

// keyring returns the member's keys; nil in an open cluster.
func (r *Recovery) keyring() (*auth.Keyring, error) {
	if !r.id.Secured {
		return nil, nil
	}
	return openKeyring(Config{}.withDefaults(r.id).keyring(r.dir), r.id)
}

func (r *Recovery) serverID() string { return consensus.ServerID(r.id.Name, r.id.Incarnation) }

// runsAt reports whether a member of a cluster answers at a Raft address.
func (r *Recovery) runsAt(ctx context.Context, address, clusterID string, keyring *auth.Keyring) bool {
	port, err := r.tcp.Dial(ctx, address, probeWithin) // it waits for slow DNS, and the next connection need not
	if err != nil {
		return false
	}
	_ = port.Close()
	ctx, cancel := context.WithTimeout(ctx, 3*probeWithin) // it may ask others about a caller that it does not know
	defer cancel()
	// A secured member answers no other call of a node that it does not take for a member.
	summary := &kvv1.LogSummary{Member: r.serverID(), Lineage: &kvv1.Lineage{ClusterId: clusterID}}
	resp, err := transport.CompareLogs(ctx, &r.tcp, keyring, address, summary)
	if !errors.Is(err, kverr.ErrNotKV) && !errors.Is(err, kverr.ErrNoLeader) {
		return resp.GetSummary().GetLineage().GetClusterId() == clusterID
	}
	// The member is starting, or too old to compare logs. A recovery beside it would split the cluster, too.
	dialer := dial.Dialer{TCP: &r.tcp}
	if keyring != nil {
		ctx, dialer.TLS = keyring.ShowAdmission(ctx), keyring.ClientTLS(func(auth.Peer) bool { return true })
	}
	err = transport.Probe(ctx, address, clusterID, r.serverID(), dialer.Options()...)
	return err == nil || (r.Removed && kverr.FromStatus(err).Is(kverr.ErrUntrusted))
}

// succession returns consensus.Survivor.Succession for a new cluster. Only a recovery that gives up other voters makes
// a successor, and so does each later recovery of that successor, or those voters could serve again. A member that has
// stopped for good is recovered to save its data, and its cluster may well be running.
func (r *Recovery) succession(newID string) ([]byte, error) {
	hasOtherVoter := slices.ContainsFunc(r.Voters, func(name string) bool { return name != r.Name })
	stored := new(kvv1.Lineage)
	if proto.Unmarshal(r.stores.Lineage.Summary(), stored) != nil || stored.GetClusterId() != r.ClusterID {
		stored = nil
	}
	earlier := r.survivor.Predecessors(r.ClusterID)
	if len(earlier) == 0 { // the log may be lost
		earlier = stored.GetPredecessors()
	}
	if r.Removed || r.Diverged || (!hasOtherVoter && len(earlier) == 0) {
		return nil, nil
	}
	replaced := &kvv1.Predecessor{ClusterId: r.ClusterID, Survivor: r.serverID()}
	keyring, err := r.keyring()
	if err == nil && keyring != nil {
		err = keyring.SignPredecessor(replaced, newID)
	}
	if err != nil {
		return nil, err
	}
	succession := &kvv1.Lineage{ClusterId: newID, Predecessors: append(earlier, replaced)}
	servers := slices.Clone(r.survivor.Servers)
	for _, m := range safeguard.GivenUpBy(stored) {
		servers = append(servers, consensus.Server{ID: m.GetId(), Address: m.GetAddress()})
	}
	for _, s := range servers {
		if s.ID != r.serverID() { // the new leader calls its former members
			succession.Former = append(succession.Former, &kvv1.LineageMember{
				Id: s.ID, Address: s.Address, RemovedIndex: r.LastIndex + 1, RemovedAt: time.Now().UnixNano(),
			})
		}
	}
	return proto.Marshal(succession)
}

// Run creates the new cluster, with another id than the old one, so that members of the two never
// take each other for their own. It has the newest cluster version, and Revision rises by at least
// kvv1.RevisionGap. After a crash in the middle the directory can only be recovered again.
// Run may be called once.
func (r *Recovery) Run() error {
	if !r.id.Recovering {
		newID := randomID()
		succession, err := r.succession(newID)
		if err != nil {
			return err
		}
		r.id.ClusterID, r.id.Recovering, r.id.Removed, r.id.SeedPeers = newID, true, false, nil
		r.id.Founders, r.id.Succession = nil, succession
		if err := r.dir.SaveIdentity(r.id); err != nil {
			return err
		}
	}
	if err := r.dir.UseNewestFormat(); err != nil {
		return err
	}
	if err := r.stores.Repair(); err != nil {
		return err
	}
	r.survivor.Succession = r.id.Succession
	if err := r.survivor.Recover(consensus.ServerID(r.id.Name, r.id.Incarnation), r.id.ClusterID, r.id.ClusterName); err != nil {
		return fmt.Errorf("recover cluster: %w", err)
	}
	if err := errors.Join(safeguard.ClearMark(r.dir), r.dir.RemoveFile(removedFile)); err != nil {
		return err
	}
	r.ClusterID, r.id.Recovering, r.id.Succession = r.id.ClusterID, false, nil
	r.Revision = r.survivor.State.Revision()
	return r.dir.SaveIdentity(r.id)
}

// Close releases the directory.
func (r *Recovery) Close() error {
	var err error
	if r.stores != nil {
		err = r.stores.Close()
	}
	if r.dir != nil {
		err = errors.Join(err, r.dir.Close())
	}
	return err
}
