package page

import (
	"net/http"
	"strconv"

	"kv/repl/print"
	"kv/repl/syntax"
)

// mostBrowsed is the greatest number of lines in an answer to browse.
const mostBrowsed = 5000

// query is what the person looks at in the browser of keys.
type query struct {
	Command string `json:"command"` // tree, find or history
	Word    []byte `json:"word"`    // its prefix, pattern or key
	Value   string `json:"value"`   // for find
	Regex   bool   `json:"regex"`   // for find
	At      string `json:"at"`      // the member that answers from its own state; "" to ask the cluster
	Limit   int    `json:"limit"`
}

// line returns the command of the shell for a query, and whether there is one. All that the person has typed is quoted.
func (q query) line() (string, bool) {
	if q.Command != "tree" && q.Command != "find" && q.Command != "history" || q.Limit < 1 || q.Limit > mostBrowsed {
		return "", false
	}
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
	return line + " -- " + syntax.Quote(string(q.Word)), true
}

// browse answers a query as its command does with -o jsonl, line by line. An error is the last line. Unlike run, it
// leaves no trace among what happened.
func (s *server) browse(w http.ResponseWriter, r *http.Request) {
	var q query
	if !read(w, r, &q) {
		return
	}
	line, ok := q.line()
	if !ok {
		http.Error(w, "the query needs the command tree, find or history, and a limit up to "+strconv.Itoa(mostBrowsed), http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", linesOfJSON)
	p := print.Printer{Out: flushing{w}, Format: print.JSONLines}
	answer, err := s.env.Ask(r.Context(), line)
	if err == nil {
		err = p.Value(answer, 0)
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
