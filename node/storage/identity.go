package storage

import (
	"errors"
	"fmt"
	"io/fs"
)

// Identity says which member of which cluster a data directory belongs to, so that a restart needs
// no flags.
type Identity struct {
	// Name is unique in the cluster.
	Name string `json:"name"`
	// Incarnation is random. A member that lost its disk and joins again under its old name gets
	// another one: Raft must not take it for the member that made promises with the lost log.
	Incarnation string `json:"incarnation"`
	// ClusterID is empty while the node waits to join a cluster.
	ClusterID   string `json:"cluster_id,omitempty"`
	ClusterName string `json:"cluster_name,omitempty"`
	// Secured is true if the cluster requires certificates.
	Secured bool `json:"secured,omitempty"`
	// Founding is true from the decision to create a cluster until its first configuration is in
	// the log.
	Founding bool `json:"founding,omitempty"`
	// Founders are the names of the peers of a new cluster, until a majority of them vote. The member
	// serves no clients before that.
	Founders []string `json:"founders,omitempty"`
	// Recovering is true while a new cluster is made from what is left of the member's old one. No
	// node starts then.
	Recovering bool `json:"recovering,omitempty"`
	// Succession is, while Recovering is true, the consensus.Survivor.Succession of that recovery.
	Succession []byte `json:"succession,omitempty"`
	// Restoring is true while a node without a cluster stores a backup to found one. A node that starts
	// then discards its stores.
	Restoring bool `json:"restoring,omitempty"`
	// Removed is true once the cluster has removed this member.
	Removed bool `json:"removed,omitempty"`
	// Migrated is true if release e01555d created the cluster, so that its log begins with entries of
	// data format 1.
	Migrated bool `json:"migrated,omitempty"`
	// SeedPeers are the members of the cluster when this one joined. It asks them until its log
	// names the members.
	SeedPeers []Peer `json:"seed_peers,omitempty"`

	// Only explicit settings, not values that were derived from them. Zero values mean the default.
	Host          string   `json:"host,omitempty"`
	Advertise     string   `json:"advertise,omitempty"`
	AdvertiseRaft string   `json:"advertise_raft,omitempty"`
	KVPort        int      `json:"kv_port,omitempty"`
	RaftPort      int      `json:"raft_port,omitempty"`
	TLS           TLSFiles `json:"tls,omitzero"`
}

// TLSFiles are the paths of PEM files from an external CA: its certificates, and the node's certificate and key.
type TLSFiles struct {
	CA   string `json:"ca"`
	Cert string `json:"cert"`
	Key  string `json:"key"`
}

// Peer is another member of the cluster and its address for Raft.
type Peer struct {
	ID      string `json:"id"`
	Address string `json:"address"`
}

const identityFile = "member.json"

// Identity returns what SaveIdentity stored, or the zero Identity for a new directory. It refuses
// with ErrCorrupt a directory that has the log, the vote or the snapshots of a member but no valid
// identity: a node that took it for a new one would forget what that member had promised, or mix
// the data of two clusters.
func (d *Dir) Identity() (Identity, error) {
	data, err := d.disk.readFile(identityFile)
	if errors.Is(err, fs.ErrNotExist) {
		return Identity{}, d.checkUnused()
	}
	if err != nil {
		return Identity{}, fmt.Errorf("read identity: %w", err)
	}
	var id Identity
	if d.format.Load() == format1 {
		id, err = decodeFormat1Identity(data)
	} else {
		err = unsealJSON(data, &id)
	}
	if err != nil {
		return Identity{}, fmt.Errorf("%w: %s: %w", ErrCorrupt, d.disk.path(identityFile), err)
	}
	if d.outdates(id) {
		const text = "%w: %s is an old copy, from before this member had its present cluster"
		return Identity{}, fmt.Errorf(text, ErrCorrupt, d.disk.path(identityFile))
	}
	return id, nil
}

// serverID returns the ID under which Raft knows the member.
func (id Identity) serverID() string { return id.Name + "@" + id.Incarnation }

// checkUnused returns an error if the directory, which has no identity, has data of a member.
func (d *Dir) checkUnused() error {
	for _, name := range []string{logDir, voteFile, snapshotsDir} {
		used, err := d.disk.exists(name)
		if err != nil {
			return fmt.Errorf("read data directory: %w", err)
		}
		if used {
			const text = "%w: %s is missing, but the directory has the %s of a member"
			return fmt.Errorf(text, ErrCorrupt, d.disk.path(identityFile), name)
		}
	}
	return nil
}

// SaveIdentity replaces the identity of the directory, durably and at once: after a crash there is
// the old one or the new. That is all that a directory of format 1 needs to get a newer format.
func (d *Dir) SaveIdentity(id Identity) error {
	data, err := sealJSON(id)
	if err != nil {
		return err
	}
	if err := d.disk.replace(identityFile, data); err != nil {
		return fmt.Errorf("write identity: %w", err)
	}
	if id.Migrated {
		return d.raiseFormat(format6)
	}
	return d.raiseFormat(format5)
}
