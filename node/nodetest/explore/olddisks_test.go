package explore

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"kv/node/playground/faultdisk"
)

// The faults by which the past returns: an old copy of a disk, and members that `kv recover` has given up.
// histories_test.go has the checks for them.

// diskCopy is the content of the files of a data directory by their paths, and nil for each directory.
type diskCopy map[string][]byte

// considerCopy is called after each sync of a machine. It keeps one copy of the disk, such that all moments since the
// machine has had a cluster are equally likely. For every third seed, n1 keeps one from its time as the only voter.
func (r *run) considerCopy(name string) {
	n := r.node(name)
	if !r.copiesDisks || n == nil {
		return
	}
	cluster, _ := n.Cluster()
	if cluster == "" || (name == "n1" && r.seed%3 == 0 && len(n.Voters()) > 1) {
		return
	}
	chosen := r.is(name, func(m *machine) bool {
		m.syncs++
		return r.random.IntN(m.syncs) == 0
	})
	if chosen {
		r.copyDisk(name)
	}
}

// copyDisk copies the disk of a machine in one instant, as a snapshot of a volume does.
func (r *run) copyDisk(name string) {
	var dir string
	r.with(name, func(m *machine) { dir = m.dir })
	time.Sleep(time.Nanosecond) // virtual time passes only when all other goroutines wait
	files := make(diskCopy)
	err := fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if files[path] = nil; err == nil && !entry.IsDir() {
			files[path], err = os.ReadFile(filepath.Join(dir, path))
		}
		return err
	})
	if err == nil { // otherwise the node has just removed a file
		r.story.tell("the disk of %s is copied", name)
		r.with(name, func(m *machine) { m.copy = files })
	}
}

// writeTo creates the files in a directory.
func (c diskCopy) writeTo(dir string) {
	for path, content := range c {
		path = filepath.Join(dir, path)
		if content == nil {
			must(path, os.MkdirAll(path, 0o700))
			continue
		}
		must(path, os.MkdirAll(filepath.Dir(path), 0o700))
		must(path, os.WriteFile(path, content, 0o600))
	}
}

// rollBack restarts machines with the copies of their disks. A machine without a copy only restarts.
func (r *run) rollBack(names ...string) {
	defer r.halt(powerCut, names...)()
	for _, name := range names {
		r.with(name, func(m *machine) {
			if m.copy == nil || m.lost {
				return
			}
			r.story.tell("%s gets the old copy of its disk", name)
			dir := must(os.MkdirTemp(r.dir, name))
			m.dir = filepath.Join(dir, "data")
			m.copy.writeTo(m.dir)
			m.disk = faultdisk.New(filepath.Join(dir, "trash"))
			m.disk.Slow(m.syncTime)
			m.removed = false
			r.noteRollBack(m)
		})
	}
	r.noteDeposedLeaders()
}

// majorityWith returns the smallest majority of the first voters that has a machine.
func (r *run) majorityWith(name string) []string {
	majority := []string{name}
	for i := 1; len(majority) <= r.voters/2; i++ {
		if nth(i) != name {
			majority = append(majority, nth(i))
		}
	}
	return majority
}

// rollBackUnseen rolls back a majority while the others are shut down. Those return after an election.
func (r *run) rollBackUnseen(victim string) {
	majority := r.majorityWith(victim)
	defer r.halt(sigterm, except(r.names(), majority...)...)()
	r.rollBack(majority...)
	time.Sleep(outage)
}

// giveUp recovers one member while all others are down. The others return after the new cluster has taken a write.
func (r *run) giveUp(survivor string) {
	n := r.node(survivor)
	if n == nil || len(n.Voters()) < 2 || r.is(survivor, func(m *machine) bool { return m.dismissed }) {
		return
	}
	others := except(r.names(), survivor)
	resume := r.halt(powerCut, survivor)
	defer r.halt(powerCut, others...)()
	// A second fault may interrupt the recovery. The operator then runs it again, as its error says.
	recovered := r.await(2*outage, func() bool { return r.recover(survivor) == nil })
	if recovered {
		r.noteSuccessor(survivor, others)
	}
	resume()
	if recovered {
		r.writes(attemptTime)
	}
}

// hasOldDisks reports whether a scenario can have the faults of this file. They need a cluster that has existed for a
// while, and members that know where the others are.
func (s scenario) hasOldDisks() bool {
	return !procedures[s.procedure].founds && !slices.Contains([]string{"recover", "move"}, s.procedure)
}
