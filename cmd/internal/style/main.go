// Style checks the lines of Go that have changed since a commit, whether they are committed or not. It refuses a line
// above 120 columns, and && beside || without parentheses. Older lines and generated files may have both.
//
// `make style` runs it in the root of the repository:
//
//	go run ./cmd/internal/style COMMIT
package main

import (
	"fmt"
	"os"
	"path/filepath"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: style COMMIT")
		os.Exit(2)
	}
	findings, err := checkChanges(".", os.Args[1])
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	for _, f := range findings {
		fmt.Println(f)
	}
	if len(findings) > 0 {
		os.Exit(1)
	}
}

// checkChanges returns what is wrong with the lines in dir that have changed since the commit base.
func checkChanges(dir, base string) ([]finding, error) {
	files, err := repository{dir}.changedFiles(base)
	if err != nil {
		return nil, err
	}
	var all []finding
	for _, file := range files {
		source, err := os.ReadFile(filepath.Join(dir, file.path))
		if err != nil {
			return nil, err
		}
		findings, err := check(file, source)
		if err != nil {
			return nil, err
		}
		all = append(all, findings...)
	}
	return all, nil
}
