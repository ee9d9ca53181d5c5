// Package testfilter gives tests the programs behind a `|` that Windows lacks. There, the test binary plays them.
package testfilter

import (
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"kv/internal/words"
)

// marker is the first argument of a test binary that plays a filter.
const marker = "-kv-test-filter"

// The lines that run some filters.
var (
	Cat        = Line("cat")
	FirstLine  = Line("head", "-1")
	CountLines = Line("wc", "-l")
)

// Line returns a line for the system's shell that runs a filter of Unix with its arguments.
func Line(call ...string) string {
	var line []string
	if runtime.GOOS != "windows" {
		for _, word := range call {
			line = append(line, words.ShellWord(word))
		}
		return strings.Join(line, " ")
	}
	self, err := os.Executable()
	if err != nil {
		panic(err)
	}
	encoded := hex.EncodeToString([]byte(strings.Join(call, "\x00"))) // so that neither kv nor cmd.exe changes a word
	return `"` + filepath.ToSlash(self) + `" ` + marker + " " + encoded
}

func init() {
	if len(os.Args) < 3 || os.Args[1] != marker {
		return
	}
	decoded, err := hex.DecodeString(os.Args[2])
	if err == nil {
		call := append(strings.Split(string(decoded), "\x00"), os.Args[3:]...)
		err = play(call[0], call[1:])
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	os.Exit(0)
}
