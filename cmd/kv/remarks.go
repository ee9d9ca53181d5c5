package main

import (
	"os"
	"strings"

	"golang.org/x/term"

	"kv/repl/print"
)

// remarks is a writer for warnings and other sentences. On a terminal it breaks them between words. Each write must be
// whole lines.
type remarks struct{ *print.Printer }

// Write implements io.Writer.
func (r remarks) Write(lines []byte) (int, error) {
	return len(lines), r.Line(strings.TrimSuffix(string(lines), "\n"))
}

// remarks returns standard error as remarks.
func (s streams) remarks() remarks {
	size := func() (columns, rows int) {
		if f, ok := s.err.(*os.File); ok {
			columns, rows, _ = term.GetSize(int(f.Fd())) // 0, 0 unless it is a terminal
		}
		return columns, rows
	}
	return remarks{&print.Printer{Out: s.err, Size: size}}
}
