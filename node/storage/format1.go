package storage

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/crc32"
)

// Release e01555d wrote data format 1. Its log and vote are those of today, but for the commands in the
// entries (package fsm). Its identity and its descriptions of snapshots are read here.

// decodeFormat1Identity decodes member.json of format 1, which has no checksum. It also decodes what
// SaveIdentity has left if it was interrupted before it raised the format.
func decodeFormat1Identity(data []byte) (Identity, error) {
	var old struct {
		Identity
		Sponsors      []Peer `json:"sponsors"`
		AdvertiseHost string `json:"advertise_host"`
	}
	if err := json.Unmarshal(data, &old); err != nil {
		return Identity{}, err
	}
	id := old.Identity
	if id.Name == "" || id.Incarnation == "" {
		return Identity{}, errors.New("the name or the incarnation is missing")
	}
	id.Migrated, id.SeedPeers = id.ClusterID != "", append(id.SeedPeers, old.Sponsors...)
	if old.AdvertiseHost != "" && old.AdvertiseHost != id.Host { // e01555d stored its defaults, too
		id.Advertise = old.AdvertiseHost
	}
	return id, nil
}

// decodeFormat1 decodes meta.json of format 1, and reports whether it is valid.
func (m *snapshotMeta) decodeFormat1(data []byte) bool {
	var old struct {
		Snapshot    json.RawMessage
		State, Meta uint32 // checksums of the state, and of State and Snapshot
	}
	if json.Unmarshal(data, &old) != nil || old.Snapshot == nil {
		return false
	}
	m.StateCRC32C = old.State
	sum := crc32.Checksum(append(binary.LittleEndian.AppendUint32(nil, old.State), old.Snapshot...), castagnoli)
	return sum == old.Meta && json.Unmarshal(old.Snapshot, &m.SnapshotMeta) == nil
}
