package consensus

import "github.com/hashicorp/raft"

// create writes the term and the first configuration of a new cluster, with this member alone,
// unless that was done before. The library's BootstrapCluster writes the same. But if the
// process ends between the two it takes the term alone for a cluster, and the member never
// gets a configuration: https://github.com/hashicorp/raft/blob/v1.8.0/api.go#L239.
func (l *library) create() error {
	s := l.cfg.Stores
	last, err := s.Log.LastIndex()
	if err != nil || last > 0 {
		return err
	}
	if _, ok := s.Snapshots.Newest(); ok {
		return nil
	}
	if err := s.Vote.SetUint64([]byte("CurrentTerm"), 1); err != nil {
		return err
	}
	first := raft.Configuration{Servers: []raft.Server{{
		ID: raft.ServerID(l.cfg.ID), Address: raft.ServerAddress(l.cfg.Transport.Advertise), Suffrage: raft.Voter,
	}}}
	data := raft.EncodeConfiguration(first)
	return s.Log.StoreLog(&raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: data})
}
