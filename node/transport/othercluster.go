package transport

import (
	"crypto/tls"
	"strings"
	"time"

	"kv/internal/words"
)

// otherCluster is a call of another cluster for a member with this node's name. There are such calls if this node was that
// member, lost its data, and was started with -bootstrap, which created a second cluster at its old address.
type otherCluster struct {
	cluster string
	caller  string // the name of the member that has called; "" if that is not known
	at      time.Time
}

// otherClusterMemory is how long such a call counts. Members call more often.
const otherClusterMemory = time.Minute

// notInName matches the characters that neither the name of a member nor the ID of a cluster has.
var notInName = words.Regexp(`[^\w.-]`)

// asName makes a name or an ID that a stranger has sent safe to show. A real name or ID stays as it is.
func asName(text string) string {
	const longest = 64
	return notInName.ReplaceAllString(text[:min(len(text), longest)], "?")
}

// noteOtherCluster records a call of another cluster, and logs the first one. from and to are the server IDs of the
// caller and of the member that it expects here.
func (t *Transport) noteOtherCluster(cluster, from, to string) {
	name, _, _ := strings.Cut(string(t.cfg.LocalID), "@")
	if wanted, _, _ := strings.Cut(to, "@"); cluster == "" || wanted != name || to == string(t.cfg.LocalID) {
		return
	}
	caller, _, _ := strings.Cut(from, "@")
	call := &otherCluster{asName(cluster), asName(caller), time.Now()}
	known, _, _ := t.WantedBy()
	t.otherCluster.Store(call)
	if known == "" {
		t.cfg.Logger.Error("members of another cluster take this node for one of theirs: if it lost its data and was started with -bootstrap, "+
			"stop it, remove it from the other cluster, and start it with -join and a new data directory",
			"name", name, "cluster", t.cfg.ClusterID, "other-cluster", call.cluster, "caller", call.caller)
	}
}

// noteHello is noteOtherCluster for a secured cluster, where the other one gets no further than the handshake. Nothing proves
// what it says there, so it counts only while there is no data that it could make unavailable.
func (t *Transport) noteHello(info *tls.ClientHelloInfo) {
	if cluster, to := HelloAddressee(info); cluster != "" && cluster != t.cfg.ClusterID && t.cfg.Unused() {
		t.noteOtherCluster(cluster, "", to)
	}
}

// WantedBy returns the ID of another cluster whose members take this node for one of theirs, "" for none. It also says
// which of them has called last, and how long ago. caller is "" if the call has got no further than the handshake.
func (t *Transport) WantedBy() (cluster, caller string, silence time.Duration) {
	if s := t.otherCluster.Load(); s != nil && time.Since(s.at) < otherClusterMemory {
		return s.cluster, s.caller, time.Since(s.at)
	}
	return "", "", 0
}
