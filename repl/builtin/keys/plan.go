package keys

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"

	"kv/client"
	"kv/client/backup"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/print"
)

// `import`, `restore`, `revert -prefix`, `undo`, `copy` and `move` make keys equal to a source. Each only compares its
// source with the store. This file has the other steps, which are the same for all: guard, show, apply and report.

// planRules is the part of a help text that these commands share.
const planRules = "" +
	"Up to 10,000 changes and 3.5 MiB are one transaction; the name of a key counts twice. If a key is\n" +
	"left out, the command names it and fails. A script gets the revision for `undo`, or nothing if the\n" +
	"command has not written exactly one."

// planFlags say how a plan is run.
type planFlags struct {
	dryRun, exitCode, prev bool
	yes                    bool
	ifRevision             uint64
}

// define defines the flags apart from -if-rev. A command that asks a question has -y.
func (p *planFlags) define(f *flag.FlagSet, asks bool) {
	f.BoolVar(&p.dryRun, "dry-run", false, "only show what would change")
	f.BoolVar(&p.exitCode, "exit-code", false,
		"with -dry-run, exit with 1 if anything would change, and never after an error")
	f.BoolVar(&p.prev, "prev", false, "with -dry-run, give scripts the present values, too")
	if asks {
		f.BoolVar(&p.yes, "y", false, "do not ask")
	}
}

// defineIfRev defines -if-rev, for a command that has a prefix.
func (p *planFlags) defineIfRev(f *flag.FlagSet) {
	command.Value(f, &p.ifRevision, "if-rev", "fail if one of the keys was written or deleted after revision `REV`",
		command.Nonzero(command.Uint[uint64]))
}

func (p planFlags) check() error {
	if !p.dryRun && (p.exitCode || p.prev) {
		return command.Misuse("-exit-code and -prev need -dry-run")
	}
	return nil
}

// words returns the flags as they were given.
func (p planFlags) words() []string {
	flags := slices.Concat(flagIf(p.dryRun, "-dry-run"), flagIf(p.exitCode, "-exit-code"), flagIf(p.prev, "-prev"))
	if p.ifRevision != 0 {
		flags = append(flags, "-if-rev", fmt.Sprint(p.ifRevision))
	}
	return append(flags, flagIf(p.yes, "-y")...)
}

// flagIf returns the words of a flag that is set.
func flagIf(isSet bool, words ...string) []string {
	if !isSet {
		return nil
	}
	return words
}

// planRun is one run of a plan, with what differs between the commands.
type planRun struct {
	planFlags
	env  *command.Env
	plan *backup.Plan

	// verb is the name of the command. args and sourceFlags say which keys and which source it has compared, so that
	// they mean the same later. For example, they have a revision in place of a time.
	verb              string
	args, sourceFlags []string
	// isPiped: the source is standard input or a pipe, which a later line cannot read again.
	isPiped bool
	// summary says what the plan changes.
	summary string
	// written has the keys that the plan changes. reviewed are the ranges that -if-rev is about.
	written  footprint
	reviewed []client.Range
	// asks: a person is asked first.
	asks bool
	// acceptsConflicts: the command succeeds if it changes a key, and leaves out only keys that others have written.
	acceptsConflicts bool
	// remark, unless it is "", is a note for after the run.
	remark string
	// afterConflict, unless it is "", is the advice after a conflict, for a command that would fail again.
	afterConflict string
	// saved is the file with the changes, if there is one; see rescue.go.
	saved string

	// preview returns the answer to -dry-run, and answer that to a real run.
	preview func(review) any
	answer  func(backup.Result) any
}

// run shows the plan, or applies it. It closes the plan.
func (r *planRun) run(ctx context.Context) (any, error) {
	p := r.plan
	if err := r.guard(ctx); err != nil {
		_ = p.Close() // an error concerns a temporary file that was deleted already
		return nil, err
	}
	undo := checkUndo(ctx, r)
	if r.dryRun {
		r.env.Note("%s Compared at revision %d.", r.description(), p.Present.Revision)
		return r.preview(review{r}), nil
	}
	defer p.Close()
	if r.asks && !r.yes && p.Changes() > 0 {
		confirmed, err := review{r}.confirm()
		if !confirmed {
			return command.Unchanged, err
		}
	}
	if r.asks && !r.yes && r.env.Audience.IsAsked() { // a person may have read the question for long
		if err := r.guard(ctx); err != nil {
			return nil, err
		}
	}
	result, err := r.apply(ctx, undo)
	switch {
	case r.remark != "":
		r.env.Note("%s", r.remark)
	case p.Expired > 0 && p.Expired == p.Count:
		r.env.Note("Each key of the source has expired, so none comes back.")
	}
	if errors.Is(err, backup.ErrIncomplete) && r.isEnough(result.Put+result.Delete, result.Missing+result.Denied) {
		_, conflicts := r.leftOut(ctx, result)
		r.env.Note("%s.", kverr.From(conflicts).Text)
		err = nil
	}
	if err == nil {
		r.removeSaved()
	}
	undo.note(ctx, result)
	return r.answer(result), r.report(ctx, result, err)
}

// isEnough reports whether a run succeeds although it leaves keys out. lost of them are no conflicts.
func (r *planRun) isEnough(changed, lost uint64) bool {
	return r.acceptsConflicts && changed > 0 && lost == 0
}

// description returns the summary, and says if the plan is not atomic.
func (r *planRun) description() string {
	if r.plan.Atomic() {
		return r.summary
	}
	return r.summary + " This is not atomic."
}

// guard enforces -if-rev.
func (r *planRun) guard(ctx context.Context) error {
	if r.ifRevision == 0 {
		return nil
	}
	r.plan.AllOrNothing = true
	for _, keys := range r.reviewed {
		err := r.plan.CheckUnchanged(ctx, r.env.Client, keys, r.ifRevision)
		if errors.Is(err, client.ErrCompacted) {
			err = kverr.From(err).Withf("the history no longer tells what was written after revision %d", r.ifRevision)
		}
		if errors.Is(err, client.ErrConflict) || errors.Is(err, client.ErrCompacted) {
			return kverr.Advise(err, "To review the change again: `"+r.line("-dry-run")+"`")
		}
		if err != nil {
			return kverr.From(err).WithOutcome(client.NotDone)
		}
	}
	return nil
}

// line returns the command with other planFlags.
func (r *planRun) line(flags ...string) string {
	return commandLine(r.env, append([]string{r.verb}, r.args...), slices.Concat(r.sourceFlags, flags))
}

// howToFinish returns a clause with the line that does what an interrupted run has left to do.
func (r *planRun) howToFinish() string {
	if r.saved != "" {
		line := fileLine(r.env, "restore", r.saved, "", flagIf(r.yes, "-y"))
		return "`" + line + "` finishes it. Delete that file afterwards"
	}
	how := "`" + r.line(flagIf(r.yes, "-y")...) + "` finishes it"
	if r.ifRevision != 0 { // the writes of this run would make it fail, and without it a later fix could be erased
		how = "`" + r.line("-dry-run") + "` shows what is left to do"
	}
	if r.isPiped {
		how += ", if it gets the same input"
	}
	return how
}

// apply executes the plan.
func (r *planRun) apply(ctx context.Context, undo undoCheck) (backup.Result, error) {
	env, p := r.env, r.plan
	defer env.Progress("")
	if p.Changes() > 0 {
		unrecorded(env, r.written.ranges()...)
	}
	p.BeforeSplit = func() error {
		if err := r.save(ctx); err != nil {
			return err
		}
		env.Progress("")
		env.Warn("warning: this " + r.verb + " is not atomic, so other clients may see a part of it. " +
			"If it is interrupted, " + r.howToFinish() + ".")
		if leftOut := describeLeftOut(p); r.saved != "" && leftOut != "" { // the file lacks these keys
			env.Warn(leftOut)
		}
		undo.announce(ctx)
		return nil
	}
	show := func(done backup.Result) { env.Progress(r.written.howFar(p, done)) }
	result, err := p.Apply(ctx, backup.Of(env.Client), show)
	if result.NotAdvanced != nil {
		env.Note("warning: revisions do not continue far above %d, that of the backup: %v. "+
			"Restart the clients of the old cluster, whose watches and expected revisions are no longer valid.",
			p.Backup.Revision, result.NotAdvanced)
	}
	return result, err
}

// report returns the error of a run that has not done all of its plan, with the way on. It is nil after success.
func (r *planRun) report(ctx context.Context, result backup.Result, err error) error {
	isUnwritten := result.Put+result.Delete+result.Unknown == 0
	var advice string
	switch {
	case errors.Is(err, backup.ErrIncomplete):
		advice, err = r.leftOut(ctx, result)
	case errors.Is(err, client.ErrConflict) && r.ifRevision == 0:
		advice = cmp.Or(r.afterConflict, "To try again: `"+r.line(flagIf(r.yes, "-y")...)+"`")
	case errors.Is(err, client.ErrConflict):
		advice = "To review the change again: `" + r.line("-dry-run") + "`"
	case err == nil || isUnwritten:
		return err
	case print.IsLasting(err):
		advice = strings.TrimSpace(print.Describe(err).Advice + " Once the cause is removed, " + r.howToFinish() + ".")
	default:
		advice = r.howToFinish() + "."
	}
	if isUnwritten {
		return kverr.Advise(err, advice)
	}
	done := r.written.howFar(r.plan, result)
	if result.Unknown > 0 {
		done += fmt.Sprintf(", %d unknown", result.Unknown)
	}
	return &print.PartialError{Err: err, Done: done + ". " + advice}
}

// planned is the part of an answer that all plans have.
type planned struct {
	Atomic   bool   `json:"atomic" csv:"last"`
	Compared uint64 `json:"compared_revision" csv:"last"`
}

func plannedOf(p *backup.Plan) planned { return planned{p.Atomic(), p.Present.Revision} }

// remark is the end of the counts in an answer.
func (p planned) remark() string {
	if p.Atomic {
		return ""
	}
	return "  not atomic"
}

// commandLine returns a line for advice. Its first argument may be the - that stands for a standard stream. If flags
// has --, the arguments follow that.
func commandLine(env *command.Env, words, flags []string) string {
	if i := slices.Index(flags, "--"); i >= 0 {
		start := command.PasteLine(env.LineStart, words[:1], slices.Concat(flags[:i], flags[i+1:])) + " -- "
		rest := strings.TrimPrefix(command.PasteLine(env.LineStart, nil, words[1:]), env.LineStart)
		return start + rest
	}
	isFileCommand := slices.Contains([]string{"import", "export", "restore"}, words[0])
	if isFileCommand && words[1] == "-" { // command.PasteLine would put "--" before it
		rest := strings.TrimPrefix(command.PasteLine(env.LineStart, words[2:], flags), env.LineStart)
		return strings.TrimSpace(env.LineStart + words[0] + " - " + rest)
	}
	return command.PasteLine(env.LineStart, words, flags)
}

// fileLine returns a line of import, export or restore for advice. It leaves out an empty prefix.
func fileLine(env *command.Env, verb, name, prefix string, flags []string) string {
	return commandLine(env, append([]string{verb, name}, flagIf(prefix != "", prefix)...), flags)
}

// isPipe reports whether the name of a file stands for standard input, or for a pipe that a shell has made.
func isPipe(name string) bool {
	return name == "-" || name == "/dev/stdin" || strings.HasPrefix(name, "/dev/fd/")
}
