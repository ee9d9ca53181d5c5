package node

import (
	"errors"
	"fmt"
	"strings"

	"kv/internal/words"
	"kv/node/consensus"
	"kv/node/storage"
)

// This file says what to do with a data directory that is damaged or has lost a part. The other voters always come
// first: recovering the damaged member would give up a majority that has all data and is only stopped.

const recoveryPage = "docs/operate/recovery.md"

const damageText = `If a part was only moved, or is on a volume that is not mounted, put it back. Otherwise:
1. %s
2. If they elect a leader, remove this member, move %s away, and join again with an empty directory, ` +
	`using -join or -peers and not -bootstrap.
3. Only if a majority is lost for good, counting this member, run kv recover on the member with the newest log.
If no other member has the data, %s
See ` + recoveryPage + "."

// What to do if no other member has the data.
const (
	restoreBackup = "move the directory away, and restore a backup."
	removeDamage  = "restore a backup. Or keep a copy of the directory, and give up the damaged part: " +
		"move the damaged snapshot away, or cut the damaged segment at that offset, which drops its later entries. " +
		"Then run kv recover again."
)

func tryRecovery(dir *storage.Dir) string {
	return "restore a backup, or see what is left with:\n  kv recover -data-dir " + words.ShellWord(dir.Path())
}

// adviseOnDamage adds the operator's steps to a storage.ErrCorrupt, and returns any other error as it is.
func adviseOnDamage(err error, dir *storage.Dir, ifAlone string) error {
	if !errors.Is(err, storage.ErrCorrupt) {
		return err
	}
	start := "If the cluster has other voters, start them."
	if voters := otherVoters(dir); voters != "" {
		start = "Start the other voters: " + voters + "."
	}
	start += " They probably have all confirmed writes."
	return fmt.Errorf("%w\n%s", err, fmt.Sprintf(damageText, start, words.ShellWord(dir.Path()), ifAlone))
}

// otherVoters returns the names of the other voters that a damaged directory knows, or "" if it knows none.
func otherVoters(dir *storage.Dir) string {
	id, err := dir.Identity()
	var names []string
	for _, server := range knownServers(dir) {
		if server.Voter && server.Name() != id.Name {
			names = append(names, server.Name())
		}
	}
	switch {
	case err == nil:
		return strings.Join(names, ", ")
	case len(names) > 1: // only the identity says which of them this member is
		return strings.Join(names, ", ") + " (this member may be one of them)"
	}
	return ""
}

// knownServers returns the newest members that any part of a damaged directory names.
func knownServers(dir *storage.Dir) (servers []consensus.Server) {
	for _, m := range dir.KnownMembers() {
		servers = append(servers, consensus.Server{ID: m.GetId(), Address: m.GetAddress(), Voter: m.GetVoter()})
	}
	return servers
}
