package safeguard

import (
	"fmt"

	"kv/node/consensus"
	"kv/proto/kverr"
)

// This file has what a member says when it stops serving. docs/operate/recovery.md quotes some of it.

// stoppedText takes the cause, the name of the member and its data directory.
const stoppedText = `%s.
Member %[2]q does not start again. Its data directory may have the only copy of some writes.
  1. Make it a separate cluster: kv recover -data-dir %[3]s
  2. Start it on ports that your clients do not use, and save its keys with kv backup.
  3. If the old cluster still lists %[2]q, remove it there. Then join with a new data directory, and -join or -peers.
If the cause is a recovery that you only practised on a copy, follow docs/operate/recovery.md instead.`

// divergedError is a consensus.ErrDiverged with a text of its own.
type divergedError string

func (e divergedError) Error() string { return string(e) }
func (e divergedError) Unwrap() error { return consensus.ErrDiverged }

// ForgotAdmission returns the consensus.ErrDiverged of a member that is shown an admission that it has signed itself,
// for an entry that its log lacks.
func ForgotAdmission(index uint64, serverID string) error {
	return divergedError(fmt.Sprintf("this member has lost log entries: it lacks entry %d, with which it added %q, "+
		"so its data directory is an old copy", index, consensus.Name(serverID)))
}

// lostChange returns the consensus.ErrDiverged of a member whose log differs from that of another member at an index,
// and lacks a change of the members.
func lostChange(other string, index uint64) error {
	return fmt.Errorf("%w: this member lacks changes of the members that %q has committed (the logs differ at entry "+
		"%d), because a member has started from an old copy of its data directory", consensus.ErrDiverged, other, index)
}

// givenUpError returns the answer of a member that a successor has given up.
func givenUpError(name string, s successor) *kverr.Error {
	survivor := consensus.Name(s.survivor)
	advice := fmt.Sprintf("First find out which cluster your clients use. "+
		"1. If they use the new cluster, stop %[2]q, and keep all old members off, above all the original %[1]q: "+
		"with it, both clusters would confirm writes. Keep the data directory of %[2]q, which may have the only copy "+
		"of some writes: see docs/operate/recovery.md. "+
		"2. If only a copy of %[1]q was recovered for practice, and they use the old cluster, stop the copy and start "+
		"the real %[1]q: %[2]q then serves again.", survivor, name)
	return kverr.ErrClusterMismatch.Withf("the cluster of this member was replaced: kv recover has made the cluster "+
		"%.64s from %q, so %q serves no clients", s.clusterID, survivor, name).WithAdvice(advice)
}
