package print

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/fatih/color"

	"kv/internal/safefile"
	"kv/proto/kverr"
	"kv/repl/syntax"
)

// The exit codes of kv.
const (
	ExitOK       = 0
	ExitFailed   = 1 // a command failed; if it writes, nothing was written
	ExitUsage    = 2 // a line was written wrongly
	ExitNotFound = 3 // a key, lease, member or node does not exist
	ExitUnknown  = 4 // a write may or may not have happened
	ExitNoQuorum = 5 // the cluster has no leader, or the leader has no majority
	ExitViolated = 6 // a check found that a guarantee is broken
	ExitNoAnswer = 7 // a check could not finish
)

// Failure is an error in words.
type Failure struct {
	// Error says what failed and why.
	Error string `json:"error"`
	// Reason is the name of the error, such as "no-quorum"; see ErrorNames.
	Reason string `json:"reason,omitempty"`
	// Outcome tells what became of a write: "not done", "unknown" or "partly done".
	Outcome string `json:"outcome,omitempty"`
	// Advice says what to do next; may be empty.
	Advice string `json:"advice,omitempty"`
	// ExitCode is the exit code of a program that ends with this error.
	ExitCode int `json:"exit_code"`
}

// exitNames are the names of errors that are known by their exit code alone.
var exitNames = map[int]string{ExitFailed: "failed", ExitUsage: "usage", ExitNotFound: "not-found", ExitUnknown: "unknown",
	ExitNoQuorum: "no-quorum", ExitViolated: "violated", ExitNoAnswer: "undecided"}

// partlyDone is the outcome of a command that stopped between two writes.
const partlyDone = "partly done"

// longUsage is the length of a usage that would hide the error before it.
const longUsage = 160

// Describe puts an error into words; that of nil are empty.
func Describe(err error) Failure {
	f := describeAny(err)
	if f.ExitCode == ExitFailed && errors.As(err, new(*ComparisonError)) && !errors.As(err, new(*VerdictError)) {
		f.ExitCode = ExitNoAnswer
	}
	return f
}

func describeAny(err error) Failure {
	var (
		usage   *UsageError
		parse   *syntax.Error
		verdict *VerdictError
		partial *PartialError
		script  *ScriptError
	)
	switch {
	case err == nil:
		return Failure{}
	case errors.As(err, &script):
		return Failure{Error: script.Error(), ExitCode: script.ExitCode}
	case errors.As(err, &partial):
		f := Describe(&WriteError{Err: partial.Err})
		f.Outcome, f.Advice = partlyDone, partial.Done
		if f.ExitCode == ExitFailed { // which promises that nothing was written
			f.ExitCode = ExitUnknown
		}
		return f
	case errors.As(err, &usage):
		f := Failure{Error: usage.Error(), ExitCode: ExitUsage}
		if usage.Command != nil {
			f.Advice = "usage: " + usage.Command.Usage()
			if len(f.Advice) > longUsage {
				f.Advice = "See `help " + usage.Command.FullName() + "`."
			}
		}
		f.Advice = cmp.Or(kverr.AdviceOf(err), f.Advice)
		return f
	case errors.As(err, new(*UnknownCommandError)), errors.As(err, new(safefile.LimitError)):
		return Failure{Error: err.Error(), ExitCode: ExitUsage}
	case errors.As(err, &parse):
		return Failure{Error: parse.Error(), ExitCode: ExitUsage}
	case errors.As(err, &verdict):
		return Failure{Error: verdict.Text, ExitCode: [...]int{Unmet: ExitFailed, Absent: ExitNotFound,
			Violated: ExitViolated, Undecided: ExitNoAnswer, Unavailable: ExitNoQuorum}[verdict.Kind]}
	}
	var known *kverr.Error
	if !errors.As(err, &known) && !isContext(err) {
		return Failure{Error: err.Error(), Advice: kverr.AdviceOf(err), ExitCode: ExitFailed}
	}
	e := kverr.From(err)
	return describe(e, cmp.Or(kverr.AdviceOf(err), advice[e.Reason]), errors.As(err, new(*WriteError)))
}

// IsLasting reports whether an error of the cluster would recur if the request were repeated.
func IsLasting(err error) bool {
	return slices.ContainsFunc(lasting, func(e error) bool { return errors.Is(err, e) })
}

// lasting are the errors that may stop a write after others have succeeded, and that do not pass by themselves.
var lasting = []error{
	kverr.ErrQuota, kverr.ErrTooManyLeases, kverr.ErrDataDeleted, kverr.ErrInternal, kverr.ErrInvalid, kverr.ErrLeaseNotFound,
	kverr.ErrKeyTooLarge, kverr.ErrValueTooLarge, kverr.ErrTxnTooLarge, kverr.ErrMessageTooLarge, kverr.ErrTooManyOps,
	kverr.ErrPermissionDenied, kverr.ErrUnauthenticated, kverr.ErrUntrusted, kverr.ErrClusterMismatch, kverr.ErrUpgrading,
}

func isContext(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

// describe puts an error of the cluster into words.
func describe(e *kverr.Error, advice string, write bool) Failure {
	f := Failure{Error: e.Text, Reason: reasonName(e), Advice: advice, ExitCode: ExitFailed}
	switch {
	case write && e.Outcome == kverr.Unknown:
		f.Outcome, f.ExitCode = "unknown", ExitUnknown
		if !IsLasting(e) {
			advice = "Check before you try again."
		}
		f.Advice = strings.TrimSpace("The write may or may not have happened. " + advice)
		return f
	case errors.Is(e, kverr.ErrKeyNotFound), errors.Is(e, kverr.ErrMemberNotFound), errors.Is(e, kverr.ErrLeaseNotFound), errors.Is(e, kverr.ErrUserNotFound):
		f.ExitCode = ExitNotFound
	case errors.Is(e, kverr.ErrNoLeader), errors.Is(e, kverr.ErrNoQuorum):
		f.ExitCode = ExitNoQuorum
	}
	if write {
		f.Outcome = "not done"
	}
	return f
}

// advice says what to do about an error of the cluster.
var advice = map[string]string{
	kverr.ErrNoLeader.Reason:        "Wait for the election, or see `health`. `get -stale` works without a leader.",
	kverr.ErrNoQuorum.Reason:        "See `health`. `get -stale` works without a majority.",
	kverr.ErrConflict.Reason:        "Read the key and decide again.",
	kverr.ErrLeaseNotFound.Reason:   "`lease list` shows the leases.",
	kverr.ErrMemberNotFound.Reason:  "`members` lists the members.",
	kverr.ErrQuota.Reason:           "Delete keys, or start the nodes with a larger -quota-bytes.",
	kverr.ErrTooManyLeases.Reason:   "Revoke leases, or let keys share one.",
	kverr.ErrInternal.Reason:        "The log of the member has the details.",
	kverr.ErrResultTooLarge.Reason:  "Read fewer keys at a time.",
	kverr.ErrMessageTooLarge.Reason: "`settings` shows the largest key and value that a member takes.",
	kverr.ErrOverloaded.Reason:      "Try again more slowly.",
	kverr.ErrTransferring.Reason:    "Try again.",
	kverr.ErrUnreachable.Reason:     "Check the address, and whether the node runs.",
	kverr.ErrNodeUnreachable.Reason: "Check the address, and whether the node runs.",
	kverr.ErrNotKV.Reason:           "Check the address: it must be the client port of a kv node.",
	kverr.ErrTimeout.Reason:         "See `health`.",
	kverr.ErrClusterMismatch.Reason: "Check the addresses: `status` shows the cluster of a node.",
	kverr.ErrAlreadyMember.Reason:   "`members` lists the members of this cluster.",
	kverr.ErrNotVoter.Reason:        "`promote` waits until a learner has caught up, and gives it a vote.",
	kverr.ErrUnsafeRemoval.Reason:   "Restart any voter that is down, or add another voter.",
	kverr.ErrTooManyOps.Reason:      "`kv node -max-txn-ops` sets the limit.",
	kverr.ErrKeyTooLarge.Reason:     "`kv node -max-key-bytes` sets the limit.",
	kverr.ErrValueTooLarge.Reason:   "`kv node -max-value-bytes` sets the limit.",

	kverr.ErrWaiting.Reason: "If there is a cluster, start the node with -peers or -join. If there is none yet, " +
		"run `kv init ADDRESS` for nodes with -peers. -bootstrap is only for the first member of a new cluster.",

	kverr.ErrUnauthenticated.Reason: "Ask an admin for a token (`kv token USER`) and run `kv login`, or name a file with -credentials. " +
		"If no admin can log in, member.pem in the data directory of a member is such a file.",
	kverr.ErrUntrusted.Reason:        "Check the address, the clock, and which cluster the credentials or the token are for.",
	kverr.ErrPermissionDenied.Reason: "`user list` shows your grants. An admin can change them with `user set`.",
	kverr.ErrInvalidToken.Reason:     "An admin can create a new one with `kv token` for a node, or `kv token USER` for a login.",
	kverr.ErrUserNotFound.Reason:     "`user list` lists the users.",
	kverr.ErrUserExists.Reason:       "`user set` changes the grants, and `token USER` gives the user another login.",
	kverr.ErrNotSecured.Reason:       "`kv node -bootstrap -secure` creates a secured cluster.",
	kverr.ErrExternalCA.Reason:       "Get a certificate with the URI kv:user/NAME from that CA.",
}

// reasonName is the name of a cluster error, such as "no-quorum".
func reasonName(e *kverr.Error) string {
	return strings.ReplaceAll(strings.ToLower(e.Reason), "_", "-")
}

// ErrorNames returns the names that errors have, sorted: those of the cluster's errors, and for
// all others that of their exit code.
func ErrorNames() []string {
	var names []string
	for _, name := range exitNames {
		names = append(names, name)
	}
	for _, e := range kverr.Entries() {
		names = append(names, reasonName(e))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// HasName reports whether an error has one of the ErrorNames.
func HasName(err error, name string) bool {
	f := Describe(err)
	return f.Reason == name || exitNames[f.ExitCode] == name
}

// report is a Failure in JSON.
type report struct {
	Failure
	At       string `json:"at,omitempty"`   // FILE:LINE in a script
	Note     string `json:"note,omitempty"` // the advice, if it says what was partly done
	Next     string `json:"next,omitempty"` // any other advice
	ExitCode int    `json:"exit_code"`      // stays last: scripts may match the brace after it
}

func reportOf(f Failure, place string) report {
	r := report{Failure: f, At: strings.TrimSuffix(place, ": "), Next: f.Advice, ExitCode: f.ExitCode}
	if f.Outcome == partlyDone {
		r.Note, r.Next = f.Advice, ""
	}
	return r
}

// Error prints an error: in JSON as an object, else in lines. place, such as "FILE:LINE: ",
// goes before each line. It returns the exit code.
func (p *Printer) Error(err error, place string) int {
	f := Describe(err)
	if script, ok := errors.AsType[*ScriptError](err); ok && script.Text == "" {
		return f.ExitCode
	}
	if p.Format == JSON || p.Format == JSONLines {
		_ = p.write(p.errorPrefix())
		_ = p.object(reportOf(f, place), encoder{}, "\n") // standard error is the last place that could report it
		return f.ExitCode
	}
	if p.Reword != nil && !errors.As(err, new(interface{ ShowsValue() })) {
		f.Error, f.Advice = p.Reword(f.Error), p.Reword(f.Advice)
	}
	lines := []string{color.RedString("error: ") + Visible(f.Error)}
	if errors.As(err, new(*VerdictError)) {
		lines = []string{color.RedString("%s", Visible(f.Error))} // an answer, not a failure
	}
	if f.Outcome == "not done" {
		lines = append(lines, Dim("Nothing was changed."))
	}
	if f.Advice != "" {
		lines = append(lines, Dim(Visible(f.Advice)))
	}
	showsValue := errors.As(err, new(interface{ ShowsValue() }))
	for line := range strings.Lines(strings.Join(lines, "\n")) {
		show := p.Line
		if showsValue || isVerbatim(line) { // also behind a place
			show = p.verbatim
		}
		_ = show(p.errorPrefix() + place + strings.TrimSuffix(line, "\n"))
	}
	return f.ExitCode
}
