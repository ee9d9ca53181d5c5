package page

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"kv/client"
	"kv/repl/print"
	"kv/repl/syntax"
)

// mostBrowsed is the greatest number of lines in an answer to browse.
const mostBrowsed = 5000

// query is what the person looks at in the browser of keys.
type query struct {
	Command string `json:"command"` // tree, find, history, or changes for those of a prefix
	Word    []byte `json:"word"`    // its prefix, pattern or key
	Value   string `json:"value"`   // for find
	Regex   bool   `json:"regex"`   // for find
	Deleted bool   `json:"deleted"` // for find: also the keys that only the history has
	Through uint64 `json:"through"` // for changes and history: the newest revision to list; 0 for no bound
	At      string `json:"at"`      // the member that answers from its own state; "" to ask the cluster
	Limit   int    `json:"limit"`
}

// headLine comes before the other lines of history and changes.
type headLine struct {
	Head listHead `json:"head"`
}

// listHead is what holds for a whole answer.
type listHead struct {
	Argument    string `json:"argument,omitempty"`    // the key of a history, as a command must have it
	Compacted   uint64 `json:"compacted,omitempty"`   // see client.RangeHistory
	Losses      string `json:"losses,omitempty"`      // a sentence that names the folders which have lost changes
	Unsupported bool   `json:"unsupported,omitempty"` // the cluster cannot tell the changes of a prefix
	// Newest is the revision of the last change of a history's key. Its versions before KeptFrom are known to be gone.
	Newest   uint64 `json:"newest,omitempty"`
	KeptFrom uint64 `json:"kept_from,omitempty"`
	// BeginsAtGrant says that Compacted is the revision of the user's grant.
	BeginsAtGrant bool `json:"begins_at_grant,omitempty"`
	// Readable is set if the user may read only these parts of a prefix. The changes are those of the first part.
	Readable [][]byte `json:"readable,omitempty"`
}

func (q query) isValid() bool {
	isKnown := slices.Contains([]string{"tree", "find", "history", "changes"}, q.Command)
	return isKnown && q.Limit >= 1 && q.Limit <= mostBrowsed
}

// source returns the options that choose who answers a query.
func (q query) source() []client.ReadOption {
	if q.At == "" {
		return nil
	}
	return []client.ReadOption{client.Stale(), client.At(q.At)}
}

// line returns the command of the shell for tree or find. All that the person has typed is quoted.
func (q query) line() string {
	line := q.Command + " -limit " + strconv.Itoa(q.Limit)
	if q.At != "" {
		line += " -stale -at " + syntax.Quote(q.At)
	}
	if q.Value != "" {
		line += " -value " + syntax.Quote(q.Value)
	}
	if q.Regex {
		line += " -regex"
	}
	return line + " -- " + syntax.Quote(string(q.Word))
}

// browse answers a query line by line, tree and find as those commands do with -o jsonl. An error is the last line.
// Unlike run, it leaves no trace among what happened.
func (s *server) browse(w http.ResponseWriter, r *http.Request) {
	var q query
	if !read(w, r, &q) {
		return
	}
	if !q.isValid() {
		const text = "the query needs the command changes, tree, find or history, and a limit up to %d"
		http.Error(w, fmt.Sprintf(text, mostBrowsed), http.StatusBadRequest)
		return
	}
	send := stream(w)
	p := print.Printer{Out: flushing{w}, Format: print.JSONLines}
	var err error
	switch q.Command {
	case "changes":
		err = sendChanges(r.Context(), s.env.Client, q, send)
	case "history":
		err = sendVersions(r.Context(), s.env.Client, q, send)
	default:
		var answer any
		answer, err = s.env.Ask(r.Context(), q.line())
		if err == nil {
			err = p.Value(answer, 0)
		}
	}
	if err == nil && q.Deleted {
		err = sendDeleted(r.Context(), s.env.Client, q, send)
	}
	if err != nil {
		p.Error(err, "")
	}
}

// flushing sends each write to the browser at once.
type flushing struct{ http.ResponseWriter }

// Write implements io.Writer.
func (f flushing) Write(p []byte) (int, error) {
	n, err := f.ResponseWriter.Write(p)
	if err != nil {
		return n, err
	}
	return n, http.NewResponseController(f.ResponseWriter).Flush()
}
