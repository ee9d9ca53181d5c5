package transport

import (
	"crypto/tls"
	"strings"
	"time"

	"kv/node/internal/members/hello"
)

// otherCluster is a call of another cluster for a member with this node's name. There are such calls if this node was that
// member, lost its data, and was started with -bootstrap, which created a second cluster at its old address.
type otherCluster struct {
	cluster string
	at      time.Time
}

// otherClusterMemory is how long such a call counts. Members call more often.
const otherClusterMemory = time.Minute

// noteOtherCluster records a call of another cluster for the member to, and logs the first one.
func (t *Transport) noteOtherCluster(cluster, to string) {
	name, _, _ := strings.Cut(string(t.cfg.LocalID), "@")
	if wanted, _, _ := strings.Cut(to, "@"); cluster == "" || wanted != name || to == string(t.cfg.LocalID) {
		return
	}
	known := t.WantedBy() != ""
	t.otherCluster.Store(&otherCluster{cluster, time.Now()})
	if !known {
		t.cfg.Logger.Error("members of another cluster take this node for one of theirs: if it lost its data and was started with -bootstrap, "+
			"stop it, remove it from the other cluster, and start it with -join and a new data directory",
			"name", name, "cluster", t.cfg.ClusterID, "other-cluster", cluster)
	}
}

// noteHello is noteOtherCluster for a secured cluster, where the other one gets no further than the handshake. Nothing proves
// what it says there, so it counts only while there is no data that it could make unavailable.
func (t *Transport) noteHello(info *tls.ClientHelloInfo) {
	if cluster, to := hello.Addressee(info); cluster != "" && cluster != t.cfg.ClusterID && t.cfg.Unused() {
		t.noteOtherCluster(cluster, to)
	}
}

// WantedBy returns the ID of another cluster whose members take this node for one of theirs, "" for none.
func (t *Transport) WantedBy() string {
	if s := t.otherCluster.Load(); s != nil && time.Since(s.at) < otherClusterMemory {
		return s.cluster
	}
	return ""
}
