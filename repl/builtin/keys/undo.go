package keys

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"strings"

	"kv/client"
	"kv/client/backup"
	"kv/internal/words"
	"kv/proto/kverr"
	"kv/repl/command"
)

// Undo is the command `undo`. The playground in a browser tab gives it a second form.
var Undo = &command.Command{
	Name: "undo", Args: "[REV]", Help: "Take back the changes of one revision.", Writes: true,
	More: "Each key returns to its state before REV, or is deleted if that state has expired. A later write is a\n" +
		"conflict, unless the key is again as REV left it, and its last writer is you or the author of REV. After a\n" +
		"conflict nothing changes, unless -partial is given. Locks and the end of a lease are not taken back.\n" +
		"`history PREFIX -prefix` shows the revisions. A person is asked first. You can undo an undo.\n" +
		planRules,
	Example:      "undo 12",
	MoreExamples: []string{"undo 12 -dry-run -prev -exit-code", "undo 12 -partial -y"},
	NotOnEtcd:    "use `revert PREFIX REV -prefix`",
	New: func(f *flag.FlagSet) command.Run {
		var flags planFlags
		flags.define(f, true)
		partial := f.Bool("partial", false, "name the keys with a conflict, and undo the others")
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			if command.First(args) == "" {
				return nil, errUndoWhat(env)
			}
			revision, err := argument("REV", args[0], command.Uint[uint64])
			if err = cmp.Or(err, flags.check()); err != nil {
				return nil, err
			}
			plan, err := backup.NewUndoPlan(ctx, env.Client, revision, progress(env, "compared"))
			env.Progress("")
			if err != nil {
				return nil, explainUndo(env, revision, err)
			}
			run := restoreRun(env, flags, plan, "undo", fmt.Sprintf("To take back revision %d:", revision))
			run.args, run.sourceFlags = []string{fmt.Sprint(revision)}, flagIf(*partial, "-partial")
			run.written, run.reviewed = oneRange(enclosing(plan.Keys)), nil
			run.remark = undoRemark(plan, fmt.Sprintf("Revision %d is already undone", revision))
			run.afterConflict = "`" + run.line("-partial", "-dry-run") + "` shows what can still be undone."
			run.acceptsConflicts, plan.AllOrNothing = *partial, !*partial
			if plan.AllOrNothing && plan.Overwritten > 0 {
				return nil, refuseOverwritten(run)
			}
			if env.Audience.IsAsked() { // the person may have seen the revision in the list of only one folder
				folders, _ := describeFolders(plan) // the run reads the same changes, and reports the error
				run.summary = strings.TrimSpace(run.summary + " " + folders)
			}
			answer, err := run.run(ctx)
			hasRest := !*partial && plan.Changes() > 1 && plan.Missing+plan.Denied == 0
			if hasRest && errors.Is(err, client.ErrConflict) { // another client has written during the question
				err = offerRest(run, err)
			}
			return answer, err
		}
	},
}

// undoRemark returns the note for a plan that takes back some changes: isUndone if it has nothing to do.
func undoRemark(p *backup.Plan, isUndone string) string {
	hasWork := p.Changes()+p.Overwritten+p.Missing+p.Denied+p.Leased > 0
	switch {
	case hasWork && p.Expired > 0:
		return words.Count(p.Expired, "old value") + " would have expired by now. An undo deletes such a key."
	case hasWork:
		return ""
	case p.Expired > 0:
		return isUndone + ", apart from " + words.Count(p.Expired, "old value") + " whose lease has ended."
	}
	return isUndone + "."
}

func errUndoWhat(env *command.Env) error {
	advice := "`" + env.LineStart + "history PREFIX -prefix` shows the revisions. " +
		"A command prints no revision for a script unless it has written exactly one."
	if env.Playground != nil {
		advice += " In a lesson, `learn back` returns to the previous step."
	}
	return kverr.Advise(command.Misuse("REV is missing"), advice)
}

// explainUndo adds the way on to the error of a revision that cannot be undone.
func explainUndo(env *command.Env, revision uint64, err error) error {
	switch {
	case errors.Is(err, backup.ErrNothingToUndo):
		refusal := command.Misuse("revision %d has only ended leases, changed locks or erased old values", revision)
		return kverr.Advise(refusal, "The keys of leases and locks come back when their programs write them again.")
	case errors.Is(err, client.ErrCompacted) && kverr.AdviceOf(err) == "": // the member advises if no revert can help
		err = kverr.From(err).Withf("the history no longer has all changes of revision %d", revision)
		const advice = "`%[1]shistory PREFIX -prefix` lists what is kept, and names what is lost or erased. " +
			"A key that has lost nothing comes back with `%[1]srevert KEY %[2]d`, and so does a folder with -prefix."
		return kverr.Advise(err, fmt.Sprintf(advice, env.LineStart, revision-1))
	case errors.Is(err, client.ErrUpgrading):
		return kverr.Advise(err, fmt.Sprintf("Until then, `%srevert PREFIX %d -prefix` puts a folder back.",
			env.LineStart, revision-1))
	}
	return err
}

// refuseOverwritten returns the error of an undo whose keys were written since. It closes the plan.
func refuseOverwritten(r *planRun) error {
	p := r.plan
	_ = p.Close() // an error concerns a temporary file that was deleted already
	err := client.ErrConflict.Withf("%s", describeOverwritten(p))
	if p.Changes() == 0 {
		return err
	}
	line := r.line(append([]string{"-partial"}, r.words()...)...)
	advice := fmt.Sprintf("To undo only the other %s: `%s`", words.Count(p.Changes(), "key"), line)
	return kverr.Advise(offerRest(r, err), advice)
}

// offerRest adds to a conflict the line that takes back the other keys. That line asks its own question.
func offerRest(r *planRun, conflict error) error {
	return &command.OfferError{Err: conflict, Words: "Take back the rest", Line: r.line("-partial")}
}
