package keys

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"

	"kv/client"
	"kv/client/backup"
	"kv/internal/words"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/syntax"
)

// `import`, `restore`, `revert -prefix`, `undo`, `copy` and `move` make keys equal to a source. Each only compares its
// source with the store. This file has the other steps, which are the same for all: guard, show, apply and report.

// planRules is the part of a help text that these commands share.
const planRules = "Up to 10,000 changes and 4 MiB are one transaction. " +
	"If a key is left out, the command names it and fails."

// planFlags say how a plan is run.
type planFlags struct {
	dryRun, exitCode, prev bool
	yes                    bool
	ifRevision             uint64
}

// define defines the flags apart from -if-rev. A command that asks a question has -y.
func (p *planFlags) define(f *flag.FlagSet, asks bool) {
	f.BoolVar(&p.dryRun, "dry-run", false, "only show what would change")
	f.BoolVar(&p.exitCode, "exit-code", false, "with -dry-run, exit with 1 if anything would change")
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
	// asks: a person is asked first. tellsUndo: a note says how to undo the change.
	asks, tellsUndo bool
	// rescue is set if the source is the history, which the plan's own changes may push out.
	rescue *rescue

	// remark, unless it is "", is a note for after the run.
	remark string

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
	result, err := r.apply(ctx)
	switch {
	case p.Expired > 0 && p.Expired == p.Count:
		r.env.Note("Each key of the source has expired, so none comes back.")
	case r.remark != "":
		r.env.Note("%s", r.remark)
	}
	if r.tellsUndo {
		undo.note(ctx, result)
	}
	return r.answer(result), r.report(ctx, result, err)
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

// dryRunLine returns the line that compares the source with the store again.
func (r *planRun) dryRunLine() string {
	if r.rescue.isSaved() {
		return r.rescue.line(r.env, "-dry-run")
	}
	return r.line("-dry-run")
}

// howToFinish returns a clause with the line that does what an interrupted run has left to do.
func (r *planRun) howToFinish() string {
	if r.rescue.isSaved() {
		return r.rescue.howToFinish(r)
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
func (r *planRun) apply(ctx context.Context) (backup.Result, error) {
	env, p := r.env, r.plan
	defer env.Progress("")
	if p.Changes() > 0 {
		unrecorded(env, r.written.ranges()...)
	}
	p.BeforeSplit = func() error {
		if err := r.rescue.save(ctx, r); err != nil {
			return err
		}
		env.Progress("")
		env.Warn("warning: this " + r.verb + " is not atomic, so other clients may see a part of it. " +
			"If it is interrupted, " + r.howToFinish() + ".")
		return nil
	}
	show := func(done backup.Result) { env.Progress(r.written.howFar(p, done)) }
	result, err := p.Apply(ctx, backup.Of(env.Client), show)
	if result.NotAdvanced != nil {
		env.Note("warning: revisions do not continue far above %d, that of the backup: %v. "+
			"Restart the clients of the old cluster, whose watches and expected revisions are no longer valid.",
			p.Backup.Revision, result.NotAdvanced)
	}
	if err == nil {
		r.rescue.remove(env)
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
		advice = "To try again: `" + r.line(flagIf(r.yes, "-y")...) + "`"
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

// leftOut returns the error that names the keys which a run has left out, and the advice for them.
func (r *planRun) leftOut(ctx context.Context, result backup.Result) (advice string, _ error) {
	var problems, ways []string
	p := r.plan
	if p.Overwritten > 0 {
		problems = append(problems, describeOverwritten(p))
		first := p.OverwrittenBy[0].KV.Key
		history := command.PasteLine(r.env.LineStart, []string{"history", first}, nil)
		ways = append(ways, "`"+history+"` shows its versions.")
	}
	if meanwhile := result.Changed - p.Overwritten; meanwhile > 0 {
		problems = append(problems, fmt.Sprintf("the %s has left out %s that other clients have changed: %s",
			r.verb, words.Count(meanwhile, "key"), someKeys(result.Named[len(p.OverwrittenBy):], meanwhile)))
		ways = append(ways, "`"+r.dryRunLine()+"` shows how they differ.")
	}
	if result.Missing > 0 {
		problems = append(problems, describeMissing(result.Missing, result.MissingKeys))
		if p.IsRevert() {
			ways = append(ways, howToPutAgain(ctx, r.env, result.MissingKeys[0], p.Backup.Revision))
		}
	}
	if result.Denied > 0 {
		problems = append(problems, describeDenied(result.Denied, result.DeniedKeys))
		ways = append(ways, askOwner)
	}
	if r.rescue.isSaved() {
		ways = append(ways, "The source stays saved in "+r.rescue.file+".")
	}
	return strings.Join(ways, " "), client.ErrConflict.Withf("%s", strings.Join(problems, "; "))
}

func describeMissing(count uint64, first []string) string {
	return fmt.Sprintf("%s cannot come back, because the lease has ended and the expiry is not known: %s",
		words.Count(count, "key"), someKeys(first, count))
}

func describeDenied(count uint64, first []string) string {
	return fmt.Sprintf("%s would lose the lease of another user: %s", words.Count(count, "key"), someKeys(first, count))
}

// askOwner is the advice for describeDenied.
const askOwner = "Only the owner of a lease, or an admin, can attach a key to it."

// longKey is the length at which a key is cut in a sentence, so that it fits on a row.
const longKey = 60

func describeOverwritten(p *backup.Plan) string {
	var names []string
	for _, c := range p.OverwrittenBy {
		name := fmt.Sprintf("%s at revision %d", syntax.Quote(brief(c.KV.Key, longKey)), c.KV.ModRevision)
		if c.KV.ModifiedBy != "" {
			name += " by " + c.KV.ModifiedBy
		}
		names = append(names, name)
	}
	const text = "%s cannot be taken back, because of a later write: %s"
	return fmt.Sprintf(text, words.Count(p.Overwritten, "key"), someOf(names, p.Overwritten))
}

// someKeys names the first of so many keys.
func someKeys(first []string, count uint64) string {
	var names []string
	for _, key := range slices.Sorted(slices.Values(first)) {
		names = append(names, syntax.Quote(brief(key, longKey)))
	}
	return someOf(names, count)
}

func someOf(first []string, count uint64) string {
	if others := count - uint64(len(first)); others > 0 {
		first = append(first, fmt.Sprintf("%d more", others))
	}
	return words.List(first)
}

// describeLeftOut says which keys a plan will leave out. It is "" if there are none.
func describeLeftOut(p *backup.Plan) string {
	var sentences []string
	if p.Overwritten > 0 {
		sentences = append(sentences, describeOverwritten(p)+".")
	}
	if p.Missing > 0 {
		sentences = append(sentences, describeMissing(p.Missing, p.MissingKeys)+".")
	}
	if p.Denied > 0 {
		sentences = append(sentences, describeDenied(p.Denied, p.DeniedKeys)+".")
	}
	return strings.Join(sentences, " ")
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
