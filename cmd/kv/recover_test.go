package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
)

// TestRecover: two of three voters are lost for good.
func TestRecover(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	all := newTrio(t)
	c := connect(t, all...)
	put(t, c, "k", "v")
	left := waitLeader(t, all...)
	lost := others(all, left)
	recovery := func(stdin string, args ...string) result {
		cmd := kvCommand(t, []string{"DATA_DIR=" + left.dir}, append([]string{"recover"}, args...)...)
		cmd.Stdin = strings.NewReader(stdin)
		return finish(t, cmd)
	}
	recovery("", "-y").expect(t, 1, "stop the node first", "kv backup past.kv -stale -rev TIME -addr")
	left.kill(t)
	recovery("", "-y").expect(t, 1, "of this cluster runs at")
	for _, m := range lost {
		m.kill(t)
	}

	// A member without a leader has not applied its log.
	left.start(t, nil)
	left.ready(t)
	kv(t, nil, "backup", "keys.kv", "-stale", "-addr", left.address()).expect(t, 1, "kv recover")
	left.kill(t)

	recovery("").expect(t, 2, "-y does not ask")
	recovery("n\n").expect(t, 0, "has 1 key", "gives up 2 of 3 voters", "-stale -rev TIME", "Nothing was changed.")
	recovery("", "-dry-run", "-o", "json").expect(t, 0, `"keys":1`, `"last_term":`)
	recovery("yes\n").expect(t, 0, left.dir)
	recovery("").expect(t, 1, "nothing to recover")

	left.start(t, nil)
	left.ready(t)
	again := connect(t, left)
	get(t, again, "k", "v")
	put(t, again, "k", "oops")
	kv(t, nil, "revert", "k", "2", "-addr", left.address()).expect(t, 0) // from before the jump of the revision
	get(t, again, "k", "v")

	// A member of the old cluster stays out until its directory is empty.
	old := lost[0]
	old.start(t, nil, append(old.flags(), "-join", left.address())...)
	old.waitWritten(t, "not joining")
	waitVoters(t, again, 1)
	old.kill(t)
	must(t, os.RemoveAll(old.dir))
	old.start(t, nil, append(old.flags(), "-join", left.address())...)
	waitVoters(t, again, 2)
	getAtRestarted(t, again, old, "k", "v")
}

// An operator whose disk is full has emptied the folder log of a secured cluster's only member.
func TestRecoverWhatIsLeft(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	admin := newAccount(t)
	n1 := admin.bootstrap(t)
	admin.kv(t, "put a 1", patiently).expect(t, 0)
	admin.kv(t, "snapshot", patiently).expect(t, 0)
	admin.kv(t, "put b 2", patiently).expect(t, 0)
	n1.kill(t)
	log := filepath.Join(n1.dir, "log")
	must(t, errors.Join(os.RemoveAll(log), os.Mkdir(log, 0o700)))

	expectRefusal := func() {
		t.Helper()
		r := kv(t, nil, "node", "-data-dir", n1.dir)
		r.expect(t, 1, filepath.Join(log, "meta")+" is missing", "kv recover -data-dir")
	}
	expectRefusal()
	kv(t, nil, "recover", "-data-dir", n1.dir, "-dry-run", "-o", "json").expect(t, 0, `"keys":1`, `"lost":"`)
	call(t, "n\n", "recover", "-data-dir", n1.dir).expect(t, 0,
		"are lost, even if they were confirmed", "cannot know members", "Users and rights", "Nothing was changed.")
	expectRefusal()

	call(t, "y\n", "recover", "-data-dir", n1.dir).expect(t, 0, "add those flags again", "Do not run `kv init`")
	n1.start(t, nil)
	n1.waitWritten(t, "is a member of cluster")
	admin.kv(t, "get a", patiently).expect(t, 0, "1\n")
	admin.kv(t, "get b", patiently).expect(t, 3)
}

func TestWarningOfLossNamesTheOtherVotersFirst(t *testing.T) {
	t.Parallel()
	s := survivor{Member: "n3", Voters: []string{"n1", "n2", "n3"}, loss: &loss{"vote is missing"}}
	lines := strings.Split(s.warningOfLoss(false), "\n")
	if !strings.HasPrefix(lines[1], "First start the other voters: n1, n2.") {
		t.Errorf("the warning is %q", lines)
	}
	if !strings.Contains(s.warningOfLoss(false), "is open") || strings.Contains(s.warningOfLoss(true), "is open") {
		t.Error("the warning does not say whether the new cluster is open")
	}
}

func TestRecoveredLearnerIsToldToDemote(t *testing.T) {
	text := recovered{Member: "far", WasLearner: true}.Text()
	if !strings.Contains(text, "now votes and leads") || !strings.HasSuffix(text, "kv demote far") {
		t.Errorf("the answer is\n%s", text)
	}
}
