package startadvice

import "kv/internal/words"

// SavePast returns what to do before `kv recover` in order to get the keys of an earlier time. It is "" unless the data
// directory is that of a member.
func (a *Advisor) SavePast() string {
	d := a.before
	if !d.isMember() {
		return ""
	}
	address := words.ShellWord(d.address())
	line := "kv backup past.kv -stale -rev TIME -addr " + address + "\n" +
		"TIME may also be the last good revision. To find that revision:\n" +
		"  kv history '' -prefix -stale -o table -addr " + address
	if d.runs {
		return "A recovery drops the history. To go back to an earlier time, save its keys before you stop " +
			d.id.Name + ":\n  " + line
	}
	return "To go back to an earlier time, save its keys before the recovery, while " + d.id.Name + " runs:\n" +
		"  " + line + "\n" +
		"After a restart without a leader, " + d.id.Name + " has only the past of its last snapshot, if it has one."
}
