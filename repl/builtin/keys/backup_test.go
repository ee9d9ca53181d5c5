package keys

import (
	"testing"

	"kv/client"
	"kv/client/backup"
	"kv/repl/print"
)

// TestIncompleteRestore: the answer says how much was restored, and whether anything is uncertain.
func TestIncompleteRestore(t *testing.T) {
	t.Parallel()
	plan := &backup.Plan{Put: 300, Delete: 20}
	for _, c := range []struct {
		result          backup.Result
		err             error
		outcome, advice string
		code            int
	}{
		{backup.Result{Put: 300, Delete: 20}, nil, "", "", print.ExitOK},
		{backup.Result{}, client.ErrNoQuorum, "", "", print.ExitNoQuorum},
		{backup.Result{Put: 100, Delete: 20}, client.ErrNoQuorum, "partly done", "120 of 320 keys restored. Run the command again to restore the others.", print.ExitNoQuorum},
		{backup.Result{Unknown: 64}, client.ErrTimeout, "partly done", "0 of 320 keys restored, 64 unknown. Run the command again to restore the others.", print.ExitUnknown},
		{backup.Result{Put: 100}, client.ErrTooManyLeases, "partly done",
			"100 of 320 keys restored. Revoke leases, or let keys share one. Once the cause is removed, the same command can restore the others.", print.ExitUnknown},
		{backup.Result{Put: 300, Changed: 20, Named: []string{"a"}}, nil, "partly done", "300 of 320 keys restored. Run the command again to restore the others.", print.ExitUnknown},
	} {
		f := print.Describe(incomplete(plan, c.result, c.err))
		if f.Outcome != c.outcome || c.advice != "" && f.Advice != c.advice || f.ExitCode != c.code {
			t.Errorf("%+v: %+v", c.result, f)
		}
	}
}
