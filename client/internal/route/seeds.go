package route

import (
	"iter"
	"maps"
	"slices"

	"kv/internal/quorum"
)

// This file lets a seed whose name has several IP addresses work like the list of those addresses. The connection to
// the name tells which they are, each time that it looks up the name. Each of them then gets a connection of its own,
// which checks the server's certificate against the name. The name stays a seed, so the client still follows DNS when
// all of these addresses are gone.

// noteLookup notes the addresses behind a name; nil if it stands for one node.
func (m *members) noteLookup(name string, addresses []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !slices.Contains(m.seeds, name) || slices.Equal(m.behind[name], addresses) {
		return
	}
	m.behind[name], m.sorted = addresses, nil
	all := m.allSeedsLocked()
	maps.DeleteFunc(m.clusters, func(address, _ string) bool { return !slices.Contains(all, address) })
	select {
	case m.lookedUp <- struct{}{}:
	default:
	}
}

// allSeeds returns the seeds, each after the addresses behind it.
func (m *members) allSeeds() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.allSeedsLocked()
}

func (m *members) allSeedsLocked() (all []string) {
	for _, seed := range m.seeds {
		all = append(append(all, m.behind[seed]...), seed)
	}
	return distinct(all)
}

// seedOf returns the name behind which an address is, or else the address itself.
func (m *members) seedOf(address string) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.seedOfLocked(address)
}

func (m *members) seedOfLocked(address string) string {
	i := slices.IndexFunc(m.seeds, func(seed string) bool { return slices.Contains(m.behind[seed], address) })
	if i < 0 || slices.Contains(m.seeds, address) {
		return address
	}
	return m.seeds[i]
}

// isMajority reports whether most seeds are among some addresses. The addresses behind a name count in its place.
func (m *members) isMajority(addresses iter.Seq[string]) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.isMajorityLocked(addresses)
}

func (m *members) isMajorityLocked(addresses iter.Seq[string]) bool {
	nodes := slices.DeleteFunc(m.allSeedsLocked(), func(seed string) bool { return m.behind[seed] != nil })
	count := 0
	for address := range addresses {
		if slices.Contains(nodes, address) {
			count++
		}
	}
	return count >= quorum.Majority(len(nodes))
}

// Names is Addresses for use outside the Router. It has a name in place of the IP addresses behind it, which may
// change, and which a certificate may lack. An address that a member advertises stays.
func (r *Router) Names() []string {
	names := slices.Clone(r.Addresses())
	m := &r.members
	m.mu.Lock()
	defer m.mu.Unlock()
	for i, address := range names {
		if !slices.ContainsFunc(m.table, func(one member) bool { return one.address == address }) {
			names[i] = m.seedOfLocked(address)
		}
	}
	return distinct(names)
}
