//go:build slow

package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A cluster is upgraded, goes back to the release, is recovered by the release, and is upgraded again. The
// release ignores the files that only this version writes, so they are out of date afterwards. They must do no harm.
func TestRecoveryBetweenUpgrades(t *testing.T) {
	release, current := programs(t)
	for name, secured := range map[string]bool{"open": false, "secured": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := &stages{place: newPlace(t), release: release, current: current, secured: secured}
			r.startRelease()
			r.finish("founded")

			r.restartEach(current, keepsWayBack)
			r.finish("upgraded")
			r.restartEach(current, keepsWayBack) // so that this version, too, is ended by both signals
			r.restartEach(release, "")
			r.finish("downgraded")

			r.recoverFromFirst()
			r.finish("recovered")
			r.join("n4", release)
			r.finish("joined")

			r.restartEach(current, "")
			r.finish("upgraded-again")
			r.join("n5", current)
			r.finish("joined-again")

			r.endAll()
			for _, m := range r.members {
				m.start(current, "")
			}
			r.awaitVoters()
			r.finish("restarted")
			r.ask(current, "diff")
			for _, m := range r.members {
				m.stop()
			}
		})
	}
}

// stages is a cluster that gets one key in each stage of a test.
type stages struct {
	upgrade
	finished []string // the key and the value of each stage, as `kv list` prints them
	ended    int      // how many processes the test has ended
}

// finish writes the key of a stage, and checks that each member has the keys of all stages.
func (s *stages) finish(stage string) {
	s.t.Helper()
	key := fmt.Sprint("stage/", len(s.finished))
	s.ask(s.release, fmt.Sprintf("put %s %s", key, stage))
	s.finished = append(s.finished, key+"\t"+stage)
	for _, m := range s.members {
		got := s.ask(s.current, "list stage/ -o plain -at "+m.name)
		if want := strings.Join(s.finished, "\n"); got != want {
			s.t.Fatalf("after the stage %q, %s has\n%s\nwant\n%s", stage, m.name, got, want)
		}
	}
}

// end ends a member, with SIGTERM and SIGKILL in turn. It fails if the member has stopped by itself.
func (s *stages) end(m *member) {
	s.t.Helper()
	s.ended++
	if s.ended%2 == 1 {
		m.stop()
		return
	}
	_ = m.process.Process.Kill()
	if err := m.process.Wait(); m.process.ProcessState.Exited() {
		s.t.Fatalf("%s had stopped by itself: %v", m.name, err)
	}
	m.process = nil
}

func (s *stages) endAll() {
	s.t.Helper()
	for _, m := range s.members {
		s.end(m)
	}
}

func (s *stages) restartEach(program, flags string) {
	s.t.Helper()
	for _, m := range s.members {
		s.end(m)
		m.start(program, flags)
		s.awaitVoters()
	}
}

// recoverFromFirst loses all members but the first, from which the release makes a new cluster.
func (s *stages) recoverFromFirst() {
	s.t.Helper()
	s.endAll()
	for _, lost := range s.members[1:] {
		if err := os.RemoveAll(filepath.Join(s.dir, lost.name)); err != nil {
			s.t.Fatal(err)
		}
	}
	survivor := s.members[0]
	survivor.output(s.release, "recover -y")
	survivor.start(s.release, "")
	s.setMembers(survivor)
}

func (s *stages) join(name, program string) {
	s.t.Helper()
	m := s.newJoiner(name)
	m.start(program, "-join "+s.members[0].address)
	s.setMembers(append(s.members, m)...)
}

// setMembers points the clients to the members, and waits until these are the voters.
func (s *stages) setMembers(members ...*member) {
	s.t.Helper()
	var addresses []string
	for _, m := range members {
		addresses = append(addresses, m.address)
	}
	s.members, s.place = members, s.with("KV_ADDR="+strings.Join(addresses, ","))
	s.awaitVoters()
}
