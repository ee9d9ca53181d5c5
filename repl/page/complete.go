package page

import (
	"context"
	"net/http"
	"strings"

	"kv/repl/keyspace"
	"kv/repl/print"
	"kv/repl/syntax"
)

// candidate is a word that may complete a line.
type candidate struct {
	Word string `json:"word"`
	Tail string `json:"tail"` // what to append to the line
}

// complete answers the Tab key with the words that the shell would offer, but for those of files.
func (s *server) complete(w http.ResponseWriter, r *http.Request) {
	var req struct {
		Line string `json:"line"`
	}
	if !read(w, r, &req) {
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), askTimeout)
	defer cancel()
	var lexer syntax.Lexer
	lexer.Feed(req.Line)
	begun, part := lexer.Begun()
	ending, _ := lexer.Tail(part) // the closing quote and a space
	found := []candidate{}
	for _, word := range s.env.Complete(ctx, syntax.Texts(begun), part) {
		if tail, ok := lexer.Tail(word); ok {
			if strings.HasSuffix(word, keyspace.Separator) { // a folder goes on
				tail = strings.TrimSuffix(tail, ending)
			}
			found = append(found, candidate{print.Visible(word), tail})
		}
	}
	write(w, found)
}
