package main

import (
	"os"
	"strings"
	"testing"
)

// TestRecover: two of three voters are lost for good.
func TestRecover(t *testing.T) {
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
	recovery("", "-y").expect(t, 1, "stop the node first")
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
	recovery("n\n").expect(t, 0, "has 1 key", "gives up 2 of 3 voters", "Nothing was changed.")
	recovery("", "-dry-run", "-o", "json").expect(t, 0, `"keys":1`, `"last_term":`)
	recovery("yes\n").expect(t, 0, left.dir)
	recovery("").expect(t, 1, "nothing to recover")

	left.start(t, nil)
	left.ready(t)
	again := connect(t, left)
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
