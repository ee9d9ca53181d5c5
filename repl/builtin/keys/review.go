package keys

import (
	"cmp"
	"iter"

	"kv/client/backup"
	"kv/internal/words"
	"kv/repl/print"
)

// review shows a plan before it is applied: in the answer to -dry-run, and in question.go. A person sees old and new
// values as `compare` shows them. A script gets the old values only with -prev, because its output often goes to a log.
type review struct{ *planRun }

// divergenceOf returns a change of a plan as `compare` shows it.
func divergenceOf(d backup.Difference) divergence {
	shown := divergence{Change: keyChanged, Key: print.Bytes(d.Key), expires: d.Expires}
	if d.ModRevision == 0 {
		shown.Change = keyAdded
	} else {
		shown.From = &pair{Value: d.Prev, Lease: d.PrevLease}
	}
	if d.Kind == backup.Delete {
		shown.Change = keyDeleted
	} else {
		shown.To = &pair{Value: d.Value, Lease: d.Lease}
	}
	return shown
}

// reviewed is the part of an element of -dry-run that all plans have.
type reviewed struct {
	Compared  uint64 `json:"compared_revision" csv:"last"`
	*previous `head:"-"`
	shown     []divergence
}

// previous is a part of an element of -dry-run with -prev.
type previous struct {
	Prev print.Bytes `json:"prev" csv:"last" print:"null"` // nil if the key does not exist
}

func (r reviewed) divergences() []divergence { return r.shown }

// appendPlain appends the cells of an element, and with -prev the present value.
func (r reviewed) appendPlain(line []byte, word print.AppendWord, change print.State, cells ...print.Bytes) []byte {
	line = append(line, change.Word...)
	if r.previous != nil {
		cells = append(cells, r.Prev)
	}
	for _, cell := range cells {
		line = word(append(line, '\t'), cell)
	}
	return line
}

// preview is the answer to -dry-run. Each command has its own fields for scripts.
type preview[T interface{ divergences() []divergence }] iter.Seq2[T, error]

// View lets package print show the changes as `compare` does.
func (p preview[T]) View() any {
	return iter.Seq2[divergence, error](func(yield func(divergence, error) bool) {
		for element, err := range p {
			if err != nil {
				yield(divergence{}, err)
				return
			}
			for _, d := range element.divergences() {
				if !yield(d.withDiff(), nil) {
					return
				}
			}
		}
	})
}

// preview yields an element for each change, and then the verdict if there is one. It closes the plan.
func (r review) preview[T interface{ divergences() []divergence }](
	element func(backup.Difference, reviewed) T, verdict error,
) preview[T] {
	return func(yield func(T, error) bool) {
		defer r.plan.Close() // an error concerns a temporary file that was deleted already
		var none T
		for d, err := range r.plan.All() {
			if err != nil {
				yield(none, err)
				return
			}
			common := reviewed{Compared: r.plan.Present.Revision, shown: []divergence{divergenceOf(d)}}
			if r.prev {
				common.previous = new(previous)
			}
			if r.prev && d.ModRevision != 0 {
				common.Prev = append(print.Bytes{}, d.Prev...)
			}
			if !yield(element(d, common), nil) {
				return
			}
		}
		if err := cmp.Or(verdict, r.verdict()); err != nil {
			yield(none, err)
		}
	}
}

// verdict returns the negative answer of -dry-run, or nil.
func (r review) verdict() error {
	p := r.plan
	leftOut := describeLeftOut(p)
	if leftOut != "" && !r.isEnough(p.Changes(), p.Missing+p.Denied) {
		if r.exitCode { // the real run would fail, which is not the same as a change
			return &print.VerdictError{Text: leftOut, Kind: print.Undecided}
		}
		return &print.VerdictError{Text: leftOut}
	}
	if leftOut != "" {
		r.env.Note("%s", leftOut)
	}
	if r.exitCode && p.Changes() > 0 {
		return &print.VerdictError{Text: words.Count(p.Changes(), "key") + " would change."}
	}
	return nil
}
