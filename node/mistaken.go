package node

import "kv/proto/kverr"

// mistaken returns ErrClusterMismatch if the member has probably lost its data and was then started with -bootstrap.
// Its old cluster still calls it, and that cluster's clients must not learn from it that their keys do not exist.
//
// A cluster that has both keys and further members is in use, and one forgotten node of its predecessor must not stop it.
func (m *member) mistaken() error {
	other := m.consensus.WantedBy()
	if other == "" || len(m.consensus.Servers()) > 1 && m.machine.Stats().Keys > 0 {
		return nil
	}
	return kverr.ErrClusterMismatch.Withf("node %q serves no keys, because the members of another cluster, %s, take it for one of theirs: "+
		"if it has lost its data, remove it from that cluster, and start it with -join and a new data directory; "+
		"if that cluster is no longer in use, stop its members", m.cfg.Name, other)
}

// servingMember is currentMember for the requests that read or write keys. Errors: those of currentMember and mistaken.
func (n *Node) servingMember() (*member, error) {
	m, err := n.currentMember()
	if err != nil {
		return nil, err
	}
	return m, m.mistaken()
}
