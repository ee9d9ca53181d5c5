package safeguard

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/peer"

	"kv/internal/wait"
	"kv/node/auth"
	"kv/node/consensus"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
)

// `kv recover` can leave two clusters that both confirm writes, and no message shows which of them is the right one.
// So this file stops nobody. It only remembers that the other cluster was heard, for `health` and the metrics.

const (
	// othersFile has the sightings, so that a restart does not end the warning long before the next call.
	othersFile = "other-clusters"
	// Only a sighting whose next call may take at least so long is worth a write to othersFile.
	longPause = time.Minute
	// A sighting lasts for two pauses between calls, so that one call may be lost, and then for sightingMargin, in
	// which the other cluster can elect a leader.
	sightingMargin = 30 * time.Second
	// maxSightings bounds the clusters that are remembered. In an open cluster anybody can make up more.
	maxSightings = 8
)

// sighting is the last time that another cluster was heard.
type sighting struct {
	ClusterID string    `json:"cluster_id"`
	Member    string    `json:"member"`
	Host      string    `json:"host"`
	Heard     time.Time `json:"heard"`
	Until     time.Time `json:"until"`
}

// sightings are those of all other clusters. They are safe for concurrent use.
type sightings struct {
	dir    *storage.Dir
	logger *slog.Logger

	adding wait.Mutex                 // held while all is replaced and saved
	all    atomic.Pointer[[]sighting] // the oldest first; some may have ended
}

func readSightings(dir *storage.Dir, logger *slog.Logger) *sightings {
	var all []sighting
	data, _ := dir.ReadFile(othersFile) // most members have none
	_ = json.Unmarshal(data, &all)      // the next call replaces a damaged file
	s := &sightings{dir: dir, logger: logger}
	s.all.Store(&all)
	return s
}

// current returns the sightings that have not ended.
func (s *sightings) current() []sighting {
	ended := func(one sighting) bool { return time.Now().After(one.Until) }
	return slices.DeleteFunc(slices.Clone(*s.all.Load()), ended)
}

// add records that the sender of a summary was heard at an address, and should be heard again after a pause.
func (s *sightings) add(other *kvv1.LogSummary, address string, pause time.Duration) {
	host, _, _ := net.SplitHostPort(address)
	seen := sighting{
		ClusterID: fmt.Sprintf("%.64s", other.GetLineage().GetClusterId()),
		Member:    fmt.Sprintf("%.64s", consensus.Name(other.GetMember())),
		Host:      host,
		Heard:     time.Now(),
		Until:     time.Now().Add(2*pause + sightingMargin),
	}
	s.adding.Lock()
	defer s.adding.Unlock()
	all := s.current()
	if i := slices.IndexFunc(all, func(one sighting) bool { return one.ClusterID == seen.ClusterID }); i >= 0 {
		if all[i].Until.After(seen.Until) { // frequent calls of one member may end before the rare ones of another
			seen.Until = all[i].Until
		}
		all = slices.Delete(all, i, i+1)
	} else if len(all) < maxSightings {
		s.logger.Warn("a second cluster runs, which kv recover has split from this one: "+
			"find out which of the two your clients use, and stop the other",
			"other-cluster", seen.ClusterID, "member", seen.Member, "host", seen.Host)
	}
	all = append(all, seen)
	all = all[max(0, len(all)-maxSightings):]
	s.all.Store(&all)
	if pause >= longPause {
		data, err := json.Marshal(all)
		if err := cmp.Or(err, s.dir.WriteFile(othersFile, data)); err != nil {
			s.logger.Warn("cannot record the second cluster: after a restart, this member will report it only "+
				"from its next call on", "other-cluster", seen.ClusterID, "error", err)
		}
	}
}

// OtherClusters returns the clusters that `kv recover` has split from this one, and that were heard lately.
func (f *Forks) OtherClusters() (all []*kvv1.OtherCluster) {
	for _, s := range f.sightings.current() {
		if s.ClusterID == f.Identity.ClusterID { // the directory has joined that cluster since
			continue
		}
		all = append(all, &kvv1.OtherCluster{
			ClusterId: s.ClusterID, Member: s.Member, Host: s.Host,
			SilenceMs: uint64(max(0, time.Since(s.Heard).Milliseconds())),
		})
	}
	return all
}

// noteCaller records the call of a member of another cluster, and reports whether that cluster is related to this one.
func (f *Forks) noteCaller(ctx context.Context, caller *kvv1.LogSummary) (related bool) {
	address := ""
	if p, ok := peer.FromContext(ctx); ok {
		address = p.Addr.String()
	}
	// A leader calls a former member ever more rarely. All other calls are frequent.
	pause := f.usualPause()
	if len(caller.GetLineage().GetPredecessors()) > 0 && !f.isPredecessor(caller.GetLineage().GetClusterId()) {
		pause = f.pauseForGivenUp(caller.GetLineage())
	}
	return f.note(caller, address, pause)
}

// noteAnswer records the answer of a member of another cluster, which this member has called at an address.
func (f *Forks) noteAnswer(other *kvv1.LogSummary, address string) {
	pause := f.usualPause()
	if f.isFormer(other.GetMember()) && len(f.Consensus.Lineage().GetPredecessors()) > 0 {
		pause = f.pauseForGivenUp(f.Consensus.Lineage())
	}
	f.note(other, address, pause)
}

func (f *Forks) note(other *kvv1.LogSummary, address string, pause time.Duration) (related bool) {
	related = f.isRelated(other)
	if related {
		f.sightings.add(other, address, pause)
	}
	return related
}

// pauseForGivenUp returns how long the leader of a recovered cluster waits between two calls to a member that the
// recovery has given up.
func (f *Forks) pauseForGivenUp(recovered *kvv1.Lineage) time.Duration {
	if givenUp := GivenUpBy(recovered); len(givenUp) > 0 {
		return f.pauseForFormer(givenUp[0])
	}
	return f.usualPause()
}

// GivenUpBy returns the members that were given up by the recovery which has made a cluster. They are its first
// former members, and all have left with the same entry.
func GivenUpBy(l *kvv1.Lineage) []*kvv1.LineageMember {
	former := l.GetFormer()
	if len(l.GetPredecessors()) == 0 || len(former) == 0 {
		return nil
	}
	leftLater := func(m *kvv1.LineageMember) bool { return m.GetRemovedIndex() != former[0].GetRemovedIndex() }
	return slices.DeleteFunc(slices.Clone(former), leftLater)
}

func (f *Forks) isPredecessor(clusterID string) bool {
	has := func(p *kvv1.Predecessor) bool { return p.GetClusterId() == clusterID }
	return slices.ContainsFunc(f.Consensus.Lineage().GetPredecessors(), has)
}

// isRelated reports whether the sender of a summary belongs to a cluster that `kv recover` has split from this one.
// In a secured cluster the sender has shown the certificate of the member that it names, and each case needs the key
// of a member that this cluster has or had. So a stranger is never related, even if it has the CA.
func (f *Forks) isRelated(other *kvv1.LogSummary) bool {
	if len(other.GetLineage().GetMembers()) == 0 { // it is `kv recover`, which looks for running members
		return false
	}
	own := f.Consensus.Lineage()
	wasGivenUp := func(id string) bool {
		return slices.ContainsFunc(GivenUpBy(own), func(m *kvv1.LineageMember) bool { return m.GetId() == id })
	}
	// This cluster has replaced the other one.
	if f.isPredecessor(other.GetLineage().GetClusterId()) {
		return f.guard == nil || wasGivenUp(other.GetMember())
	}
	// The other cluster has replaced this one. The survivor may have been replaced here since.
	if p, later := predecessor(other, f.Identity.ClusterID); p != nil {
		isSurvivor := func(s consensus.Server) bool { return s.ID == p.GetSurvivor() }
		known := p.GetSurvivor() == f.ID || slices.ContainsFunc(f.Peers(), isSurvivor) || f.isFormer(p.GetSurvivor())
		return known && f.proves(other, p, later)
	}
	// Both have replaced the same cluster, because two of its members were recovered.
	for _, replaced := range own.GetPredecessors() {
		p, later := predecessor(other, replaced.GetClusterId())
		if p != nil && (wasGivenUp(p.GetSurvivor()) || p.GetSurvivor() == replaced.GetSurvivor()) {
			return f.proves(other, p, later)
		}
	}
	return false
}

// proves reports whether a statement about a predecessor counts; see auth.ProvesSuccessor.
func (f *Forks) proves(other *kvv1.LogSummary, p *kvv1.Predecessor, later []string) bool {
	return f.guard == nil || auth.ProvesSuccessor(other, p, later)
}
