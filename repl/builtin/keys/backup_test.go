//go:build slow

package keys

import (
	"testing"

	"kv/client"
	"kv/client/backup"
	"kv/repl/command"
	"kv/repl/print"
)

// TestIncompleteRestore: the answer says how much was restored, and whether anything is uncertain.
func TestIncompleteRestore(t *testing.T) {
	t.Parallel()
	plan := &backup.Plan{Put: 300, Delete: 20}
	run := &planRun{env: new(command.Env), plan: plan, verb: "restore", args: []string{"f"}, written: oneRange{}}
	const again = "`restore f` finishes it."
	for _, c := range []struct {
		result          backup.Result
		err             error
		outcome, advice string
		code            int
	}{
		{backup.Result{Put: 300, Delete: 20}, nil, "", "", print.ExitOK},
		{backup.Result{}, client.ErrNoQuorum, "", "", print.ExitNoQuorum},
		{backup.Result{Delete: 20}, client.ErrNoQuorum, "partly done",
			"0 of 300 keys put, 20 of 20 keys deleted. " + again, print.ExitNoQuorum},
		{backup.Result{Unknown: 64}, client.ErrTimeout, "partly done",
			"0 of 300 keys put, 0 of 20 keys deleted, 64 unknown. " + again, print.ExitUnknown},
		{backup.Result{Put: 100}, client.ErrTooManyLeases, "partly done",
			"100 of 300 keys put, 0 of 20 keys deleted. Revoke leases, or let keys share one. " +
				"Once the cause is removed, " + again, print.ExitUnknown},
		{backup.Result{Put: 300, Changed: 20, Named: []string{"a"}}, backup.ErrIncomplete, "partly done",
			"300 of 300 keys put, 0 of 20 keys deleted. `restore f -dry-run` shows how they differ.",
			print.ExitUnknown},
		{backup.Result{Changed: 1, Named: []string{"a"}}, backup.ErrIncomplete, "", "", print.ExitFailed},
	} {
		f := print.Describe(run.report(t.Context(), c.result, c.err))
		if f.Outcome != c.outcome || (c.advice != "" && f.Advice != c.advice) || f.ExitCode != c.code {
			t.Errorf("%+v: %+v", c.result, f)
		}
	}
}
