package console

import (
	"errors"
	"log/slog"
	"slices"

	"kv/proto/kverr"
)

// This file has the words for two clusters that have met, as after a start in the wrong folder. The node logs that
// several times, with the IDs of the clusters. A person is told once what has happened, and where to read on.

const toKeepKeys = `To keep your keys, see "Two clusters by mistake" in docs/operate/node.md.`

// isMismatch reports whether an attribute is the error of a call to another cluster.
func isMismatch(a slog.Attr) bool {
	err, _ := a.Value.Any().(error)
	return errors.Is(err, kverr.ErrClusterMismatch)
}

// aboutTwoClusters returns the text that takes the place of an entry about another cluster, or "" for any other entry.
func (e entry) aboutTwoClusters() string {
	switch {
	case e.mismatch && e.has("address"):
		return "the node at " + e.get("address") + " is in another cluster, which does not share this node's keys. " +
			"Was one of them started in the wrong folder, or was its data deleted? " + toKeepKeys
	case e.has("other-cluster") && e.has("name"):
		return "members of another cluster take this node for one of theirs. " + aboutCaller(e.get("caller")) +
			"Was one of the nodes started in the wrong folder, or was its data deleted? " + toKeepKeys
	}
	return ""
}

// aboutCaller returns sentences about the member of another cluster that has called, or "" if its name is not known.
func aboutCaller(name string) string {
	if name == "" {
		return ""
	}
	return "The call came from " + name + ". If you have started over, stop the old " + name + ". "
}

// simplify puts an entry about two clusters into plain words, and returns any other entry as it is. isNews is false
// if the person has been told the same already. The caller holds c.mu.
func (c *Console) simplify(e entry) (_ entry, isNews bool) {
	text := e.aboutTwoClusters()
	switch {
	case e.has("join") && e.has("cluster-id"): // `kv node` follows it with a warning of its own
		return e, false
	case text == "":
		return e, true
	case slices.Contains(c.simplified, text):
		return e, false
	}
	c.simplified = append(c.simplified, text)
	return entry{time: e.time, level: e.level, message: text}, true
}
