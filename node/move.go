package node

import (
	"cmp"
	"fmt"

	"kv/internal/wait"
	"kv/node/storage"
)

// This file decides which addresses the data directory remembers. An address that was given by mistake must not
// outlast that start: the first node would keep the ports of the second one, whose own command would then fail.

// inherit returns the part of an identity that applies to this start. c is without defaults. A node that has no cluster
// yet may have been started in the directory of another node, so it passes on neither a default name, which follows
// from its Raft port, nor its ports and advertised addresses to a node that creates a cluster.
func (c Config) inherit(id storage.Identity) storage.Identity {
	if id.ClusterID != "" {
		return id
	}
	if id.Name == fmt.Sprintf("node-%d", cmp.Or(id.RaftPort, DefaultRaftPort)) {
		id.Name = ""
	}
	if c.Bootstrap {
		id.KVPort, id.RaftPort, id.Advertise, id.AdvertiseRaft = 0, 0, "", ""
	}
	return id
}

// rememberAddresses puts the addresses of a configuration into an identity. c is without defaults, because an
// advertised address that follows from -host must change with it.
func (c Config) rememberAddresses(id *storage.Identity) {
	id.Host = cmp.Or(c.Host, id.Host)
	id.Advertise, id.AdvertiseRaft = cmp.Or(c.Advertise, id.Advertise), cmp.Or(c.AdvertiseRaft, id.AdvertiseRaft)
	id.KVPort, id.RaftPort = cmp.Or(c.KVPort, id.KVPort), cmp.Or(c.RaftPort, id.RaftPort)
}

// remembered returns the configuration of a start without flags.
func (n *Node) remembered() Config { return Config{}.withDefaults(n.identity()) }

// moves reports whether the node is a member that advertises other addresses than its directory remembers.
func (n *Node) moves() bool {
	old := n.remembered()
	differs := old.Advertise != n.cfg.Advertise || old.AdvertiseRaft != n.cfg.AdvertiseRaft
	return differs && n.identity().ClusterID != ""
}

// move makes the directory remember the new addresses of a member, if it has any. If they may be those of another
// member, it does so only once the cluster has recorded the move. chosen is the configuration without defaults.
func (n *Node) move(chosen Config) error {
	if !n.moves() {
		return nil
	}
	m := n.member.Load()
	if m.lastIndexAtStart > 0 { // a member without a log watches its links anyway
		m.wg.Go(func() { n.watchFirstLinks(m) })
	}
	owner := m.roster.AddressOwner()
	if owner != "" {
		n.cfg.Logger.Warn("this member was given the address of another member: check -data-dir or DATA_DIR, "+
			"unless the two swap their addresses", "node", n.cfg.Name, "data-dir", n.cfg.DataDir, "other-member", owner)
	}
	// If only the client address is new, the member cannot tell yet whose it is.
	mayHaveOwner := len(m.roster.Peers()) > 0 && n.remembered().AdvertiseRaft == n.cfg.AdvertiseRaft
	if owner == "" && !mayHaveOwner {
		return n.changeIdentity(chosen.rememberAddresses)
	}
	m.wg.Go(func() {
		for !m.registration.Recorded() {
			if !wait.Sleep(m.ctx, n.cfg.HeartbeatTimeout/20) {
				return
			}
		}
		if err := n.changeIdentity(chosen.rememberAddresses); err != nil {
			n.failDisk(err)
		}
	})
	return nil
}
