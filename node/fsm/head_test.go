package fsm

import "testing"

// While an entry is being applied, everything that a heartbeat or a status needs can be read.
func TestHeadNeedsNoLock(t *testing.T) {
	t.Parallel()
	m := New(Options{})
	do(t, m, encoded(t, putCommand("a", "1")))
	m.mu.Lock()
	defer m.mu.Unlock()
	index, _ := m.Applied()
	id, _ := m.Cluster()
	if index != m.index || m.Revision() != 2 || m.Stats().Keys != 1 || m.Version() != m.state.version {
		t.Errorf("index %d, version %d, %+v", index, m.Version(), m.Stats())
	}
	if id != "" || len(m.Members()) != 0 || m.ClientAddress("n1") != "" || len(m.Users().All()) != 0 {
		t.Errorf("cluster %q, members %v, users %v", id, m.Members(), m.Users().All())
	}
}
