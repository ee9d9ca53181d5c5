//go:build kubernetes && linux

package kubernetes

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
)

// The headings of the manual that these steps follow.
const (
	reachFiles      = "Reach a member's files"
	recoverMajority = "Recover from the loss of a majority"
)

// damageSteps empties the log of one of three members. The other two members must keep their data.
func damageSteps(s *scenario) []step {
	return []step{
		{"install", func() { s.installMembers(3) }},
		{"kv-0 loses its log, the dry run warns of the other voters, and kv-0 is replaced", s.replaceDamaged},
	}
}

// oneMemberSteps empties the log of the only member, first after a snapshot and then with nothing but a backup.
func oneMemberSteps(s *scenario) []step {
	return []step{
		{"install", func() { s.installMembers(1) }},
		{"the only member is not replaced, but recovered from its snapshot", s.recoverOnlyMember},
		{"a backup is restored while the member is stopped", s.restoreOnlyMember},
	}
}

// lastSurvivorSteps recovers a cluster of five members from kv-4. The empty Pods look only for the first three Pods,
// so they depend on an invitation from kv-4.
func lastSurvivorSteps(s *scenario) []step {
	return []step{
		{"install", func() { s.installMembers(5) }},
		{"kv-4 is recovered, and the empty Pods join it", s.recoverLastMember},
	}
}

// installMembers creates a cluster of n members with one key, which is in a snapshot of kv-0.
func (s *scenario) installMembers(n int) {
	s.sh("kv secret > kv.secret; kubectl create secret generic kv --from-file kv.secret")
	s.apply(fmt.Sprintf("secret=kv,init=true,image=%s,replicas=%d,peers=%d", image, n, min(n, 3)))
	s.apply("init=false")
	s.members = s.awaitMembers(n)
	s.kv(s.members[0], "repl", "-c", "put color blue; diff; snapshot kv-0")
}

// startRepair starts the manual's Pod kv-repair on the claim of a member, with the members' image.
func (s *scenario) startRepair(member string) {
	script := strings.Replace(s.block(reachFiles, 1), "data-kv-1", "data-"+member, 1)
	s.sh(regexp.MustCompile(`image: \S+/kv:\S+`).ReplaceAllString(script, "image: "+image))
}

// emptyFirstLog stops all members, and empties the log of kv-0 in the manual's shell. kv-repair keeps running.
func (s *scenario) emptyFirstLog() {
	s.follow("Stop and start", 1)
	s.startRepair("kv-0")
	// The manual's command refuses to overwrite an earlier copy.
	copyAndOpen := "rm -f kv-1.tar.gz\n{\n" + s.block(reachFiles, 2) + "\n} <<<$0"
	const typed = "rm /data/log/*"
	// If kubectl cuts the copy short and exits with 0, the shell must not open. So the next copy still has the log.
	const cutShort = `kubectl() { command kubectl "$@" | head -c -100; }; `
	s.fails("unexpected end of file", cutShort+copyAndOpen, typed)
	s.sh(copyAndOpen, typed)
	s.contains(s.sh("tar -tf kv-1.tar.gz"), "./log/meta\n")
}

// startDamaged starts the members as the manual does, and waits until kv-0 has refused its data.
func (s *scenario) startDamaged() {
	s.sh("kubectl delete pod kv-repair")
	s.kubelet.expectExit(s.members[0].fullName())
	script := strings.Replace(s.block("Stop and start", 2), "replicas=3", fmt.Sprint("replicas=", len(s.members)), 1)
	s.fails("UPGRADE FAILED", script+" --timeout 5s")
	s.awaitAnswers("exit status 1", s.members[0])
	s.contains(s.sh("kubectl logs kv-0"), "the data is damaged")
}

func (s *scenario) replaceDamaged() {
	s.emptyFirstLog()
	s.keepsClaims(func() { s.contains(s.follow(recoverMajority, 1), "First start the other voters") })

	s.startDamaged()
	s.follow("Replace a member", 1)
	s.follow("Stop and start", 2)
	s.apply("init=false") // if the start had not been repeated, any upgrade would return to replicas=0
	s.expectColor(3)
}

func (s *scenario) recoverOnlyMember() {
	s.emptyFirstLog()
	s.startDamaged()
	s.keepsClaims(func() { s.fails("not found", s.block("Replace a member", 1)) })

	s.follow("Stop and start", 1)
	s.startRepair("kv-0")
	s.contains(s.follow(recoverMajority, 1), "kv-0 has 1 key at revision")
	s.contains(s.follow(recoverMajority, 2), "kv-0 is the only member")
	s.apply("replicas=1")
	s.expectColor(1)
}

func (s *scenario) restoreOnlyMember() {
	s.kv(s.members[0], "put", "size", "large") // no snapshot has this key
	file := s.backUp()
	s.emptyFirstLog()
	s.follow(recoverMajority, 1)
	s.sh("kubectl delete pod kv-repair")
	s.sh(s.deletionBeforeRestore(), filepath.Join(s.backups(), file))
	s.sh(restoredFile.ReplaceAllString(s.block("Restore", 2), "restore="+file+" --set replicas=1"))
	s.expectColor(1)
	s.kv(s.members[0], "repl", "-c", "expect get size == large")
}

func (s *scenario) recoverLastMember() {
	s.follow("Stop and start", 1)
	s.startRepair("kv-4")
	s.contains(s.follow(recoverMajority, 2), "kv-4 is the only member")
	s.deleteClaims("kv-0", "kv-1", "kv-2", "kv-3")
	s.apply("replicas=5")
	s.expectColor(5)
}

// deleteClaims deletes the claims of some members, as the manual does after a recovery.
func (s *scenario) deleteClaims(members ...string) {
	for _, member := range members {
		s.sh("CLAIM=data-" + member + "\n" + s.block(recoverMajority, 3))
	}
}

// expectColor waits for n new Pods, and checks that their cluster has the key of installMembers.
func (s *scenario) expectColor(n int) {
	s.members = s.awaitMembers(n, s.members...)
	s.kv(s.members[0], "repl", "-c", "expect get color == blue")
}
