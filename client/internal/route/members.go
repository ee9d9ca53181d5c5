package route

import (
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// maxMembers bounds the number of members that a client accepts from others.
const maxMembers = 48

// members has the addresses of the cluster and its leader.
type members struct {
	seeds []string // the addresses that were given
	// lookedUp tells an identification that behind has changed.
	lookedUp chan struct{}

	mu sync.Mutex // guards what follows
	// behind has the addresses of the seeds that stand for several nodes; see seeds.go.
	behind map[string][]string
	// clusters are the cluster ids of the seeds, as far as they have answered.
	clusters       map[string]string
	identification *identification // the last one
	id             string          // of the cluster; "" while it is not known
	mismatch       *kverr.Error    // clusters has more than one; nil if not
	left           chan struct{}   // see Router.Left
	// confirmed has the addresses whose answer has named the cluster id. A node that waits to join names none.
	confirmed map[string]bool

	table []member // of the last answer to Members, with usable addresses
	// reached is where members have answered, by name. Behind port mapping that is not the address
	// in the table.
	reached map[string]string
	leader  kverr.Leader // zero if none is known
	last    string       // the address that answered last
	failed  string       // the address that failed last; only the suspects are tried after it
	askFrom uint64       // the members are asked for when an answer names a leader of this term, or a later one
	sorted  []string     // the result of order; nil if it has to be made again
	// wasSilent: the address that failed last has given no answer in time.
	wasSilent bool
	// suspects are tried last, the newest one first; see silence.go.
	suspects []suspect

	// relay has the name of the leader, and an address that has returned its answer but may be a follower's.
	// That address may be the only way into the cluster, as with `kubectl port-forward`.
	relay   member
	relayed bool // the last request that named no member was answered in that way

	term    uint64 // the highest of a leader so far
	lookout lookout

	applied atomic.Uint64 // the highest applied index in an answer; changed under mu
	// identified: a majority of the seeds belongs to the cluster id, which never changes again.
	identified atomic.Bool
}

type member struct{ name, address string }

// join makes a new m belong to the cluster of another.
func (m *members) join(other *members) {
	if other.identified.Load() {
		other.mu.Lock()
		defer other.mu.Unlock()
		m.id, m.reached = other.id, maps.Clone(other.reached)
		m.behind = maps.Clone(other.behind)
		if m.reached[other.leader.Name] != "" {
			m.noteLeaderLocked(other.leader, "") // nobody else uses m yet
		}
		m.applied.Store(other.applied.Load())
		m.identified.Store(true)
	}
}

func (m *members) clusterID() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.id
}

// leaderTerm returns the term of the known leader, or 0.
func (m *members) leaderTerm() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.leader.Term
}

// mismatchError returns the error of a client whose addresses belong to different clusters, or nil.
func (m *members) mismatchError() *kverr.Error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mismatch
}

// order returns all addresses, in the order in which to try them. They must not be changed.
func (m *members) order() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.sorted == nil {
		all := append([]string{m.towardsLeader(), m.last}, m.allSeedsLocked()...)
		for _, one := range m.table {
			all = append(all, m.at(one.name, one.address))
		}
		for _, one := range m.table {
			if m.suspectIndex(m.reached[one.name]) >= 0 { // perhaps only a forwarded port hangs
				all = append(all, one.address)
			}
		}
		m.sorted = distinct(all)
		moveToEnd(m.sorted, m.failed)
		for _, s := range m.suspects {
			moveToEnd(m.sorted, s.address)
		}
	}
	return m.sorted
}

// moveToEnd does nothing if the address is not among the addresses.
func moveToEnd(addresses []string, address string) {
	if i := slices.Index(addresses, address); i >= 0 {
		copy(addresses[i:], addresses[i+1:])
		addresses[len(addresses)-1] = address
	}
}

// at returns the address at which a member has answered or, if that has failed, the one that it
// advertises. m.mu is held.
func (m *members) at(name, advertised string) string {
	if a, ok := m.reached[name]; ok && a != m.failed {
		return a
	}
	return advertised
}

// towardsLeader returns the best address for a request to the leader, or "". m.mu is held.
func (m *members) towardsLeader() string {
	if relay := m.relayToLocked(m.leader.Name); relay != "" && m.relayed && relay != m.failed {
		return relay
	}
	return m.at(m.leader.Name, m.leader.Address)
}

// isLeaderAt reports whether an address is that of the known leader.
func (m *members) isLeaderAt(address string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.at(m.leader.Name, m.leader.Address) == address
}

// relayTo returns the address of the relay to a member. It returns "" if there is none, or if that member was reached.
func (m *members) relayTo(name string) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.relayToLocked(name)
}

func (m *members) relayToLocked(name string) string {
	if name != m.relay.name || m.reached[name] != "" {
		return ""
	}
	return m.relay.address
}

// reach notes which member answered at an address. m.mu is held.
func (m *members) reach(address, name string) {
	if name == "" || m.reached[name] == address {
		return
	}
	maps.DeleteFunc(m.reached, func(_, a string) bool { return a == address }) // another one was there
	m.reached[name], m.sorted = address, nil
}

// reachedBy returns the addresses at which the cluster with an ID has answered.
func (m *members) reachedBy(clusterID string) (addresses []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if clusterID == "" || clusterID != m.id {
		return nil
	}
	for seed, id := range m.clusters {
		if id == clusterID {
			addresses = append(addresses, m.seedOfLocked(seed))
		}
	}
	for address := range m.confirmed {
		addresses = append(addresses, m.seedOfLocked(address))
	}
	return addresses
}

// locate notes what the answer to a request shows about an address. m.mu is held.
func (m *members) locate(address string, q *request, h *kvv1.Header) {
	name := h.GetMember()
	advertisedByOther := func(one member) bool { return one.address == address && one.name != name }
	relayed := false
	switch {
	case !q.mayBeForwarded() || m.isOwnHeader(address, h):
		m.reach(address, name)
	case !slices.ContainsFunc(m.table, advertisedByOther):
		m.relay, m.sorted, relayed = member{name, address}, nil, true
	}
	if q.At == "" && relayed != m.relayed {
		m.relayed, m.sorted = relayed, nil
	}
}

// isOwnHeader reports whether a header is known to come from the member at an address. A follower that forwards a
// request returns the leader's header instead. m.mu is held.
func (m *members) isOwnHeader(address string, h *kvv1.Header) bool {
	l, name := h.GetLeader(), h.GetMember()
	if name == "" || m.reached[name] == address {
		return true
	}
	// Another member is known to be there. It may have forwarded the request to a leader that has just stepped down. Or
	// its forwarded port may equal the address that the leader advertises, such as 127.0.0.1:8080.
	if slices.Contains(slices.Collect(maps.Values(m.reached)), address) {
		return false
	}
	return name != l.GetName() || address == l.GetAddress()
}

// distinct returns the addresses without empty and repeated ones.
func distinct(addresses []string) []string {
	var out []string
	for _, a := range addresses {
		if a != "" && !slices.Contains(out, a) {
			out = append(out, a)
		}
	}
	return out
}

// answered notes the header of an answer. It reports that the members should be asked for: once for each
// higher term of a leader, and again after doubt has forgotten the term.
// Errors: the member belongs to another cluster.
func (m *members) answered(address string, q *request, h *kvv1.Header) (newLeader bool, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.applied.Store(max(m.applied.Load(), h.GetAppliedIndex()))
	switch id := h.GetClusterId(); {
	case m.id == "":
		return false, nil // the caller has named the member, which may belong to any cluster
	case id != "" && id != m.id:
		e := kverr.ErrClusterMismatch.Withf("member %q belongs to cluster %s, not to %s", h.GetMember(), id, m.id)
		return false, e.WithOutcome(kverr.Unknown) // the other cluster may have executed the request
	case id != "":
		m.confirmed[address] = true
	}
	m.locate(address, q, h)
	if m.last != address {
		m.last, m.sorted = address, nil
	}
	if m.failed == address {
		m.failed, m.sorted = "", nil
	}
	m.removeSuspect(address)
	l := h.GetLeader()
	if l == nil {
		return false, nil
	}
	m.noteLeaderLocked(kverr.Leader{Name: l.GetName(), Address: l.GetAddress(), Term: l.GetTerm()}, address)
	// Members can disagree about the leader for a long time. The answers to Members come here, too, so asking after
	// each change of the name would never end.
	if l.GetTerm() < m.askFrom {
		return false, nil
	}
	m.askFrom = l.GetTerm() + 1
	return true, nil
}

// noteLeader notes a leader that the member at the address witness has named. A member that names it while it ends a
// stream is no witness: then witness is "".
func (m *members) noteLeader(l kverr.Leader, witness string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.noteLeaderLocked(l, witness)
}

// noteLeaderLocked keeps the leader of the highest term. m.mu is held.
func (m *members) noteLeaderLocked(l kverr.Leader, witness string) {
	if l != m.leader && l.Term >= m.leader.Term && CheckAddress(l.Address) == nil {
		m.leader, m.sorted = l, nil
		if l.Name != m.relay.name {
			m.relay = member{}
		}
		if l.Term > m.term {
			m.noteElection(l, witness)
		}
	}
}

// doubt notes that an address has failed with an error.
func (m *members) doubt(address string) { m.noteFailure(address, false) }

// noteFailure notes that an address has failed. If the leader was there, its term is forgotten as well,
// so that a wrong term does no lasting harm.
func (m *members) noteFailure(address string, wasSilent bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.towardsLeader() == address {
		m.leader = kverr.Leader{}
	}
	if m.leader.Address == "" { // the leader may have been there; etcd does not name its address
		m.askFrom = 0
	}
	if m.last == address {
		m.last = ""
	}
	m.failed, m.wasSilent, m.sorted = address, wasSilent, nil
}

// learn takes over the members of an answer; a waiting node has none. A member without an address
// in the answer keeps its old one.
func (m *members) learn(resp *kvv1.MembersResponse) {
	m.mu.Lock()
	defer m.mu.Unlock()
	var table []member
	for _, s := range resp.GetMembers() {
		one := member{s.GetMember().GetName(), s.GetMember().GetKvAddress()}
		i := slices.IndexFunc(m.table, func(old member) bool { return old.name == one.name })
		switch {
		case i >= 0 && one.address == "":
			one = m.table[i]
		case i >= 0 && one.address != m.table[i].address: // it has moved
			delete(m.reached, one.name)
		}
		if len(table) < maxMembers && CheckAddress(one.address) == nil {
			table = append(table, one)
		}
	}
	if len(table) > 0 {
		m.table, m.sorted = table, nil
	}
}

// find returns the client address of a member by its name.
func (m *members) find(name string) (string, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if a, ok := m.reached[name]; ok {
		return a, true
	}
	if i := slices.IndexFunc(m.table, func(one member) bool { return one.name == name }); i >= 0 {
		return m.table[i].address, true
	}
	if name == m.leader.Name && m.leader.Address != "" {
		return m.leader.Address, true
	}
	return "", false
}

// CheckAddress returns ErrInvalid unless a is HOST:PORT with a port of 1 to 65535.
func CheckAddress(a string) error {
	if strings.HasPrefix(a, "unix:/") || strings.HasPrefix(a, "unixs:/") {
		return kverr.ErrInvalid.Withf("invalid address %q: kv has no unix sockets; use a port on loopback, "+
			"such as localhost:8080", a)
	}
	host, port, err := net.SplitHostPort(a)
	if err != nil {
		return kverr.ErrInvalid.Withf("invalid address %q: expected HOST:PORT, such as localhost:8080", a)
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return kverr.ErrInvalid.Withf("invalid address %q: the port must be between 1 and 65535", a)
	}
	if host == "" || strings.ContainsAny(host, " \t\r\n/@") {
		return kverr.ErrInvalid.Withf("invalid address %q: the host name is missing or invalid", a)
	}
	return nil
}
