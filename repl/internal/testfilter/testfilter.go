// Package testfilter gives tests the programs behind a `|` that Windows lacks. There, the test binary plays them.
package testfilter

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
)

// marker is the first argument of a test binary that plays a filter.
const marker = "-kv-test-filter"

// The lines that run each filter.
var (
	Cat        = line("cat")
	FirstLine  = line("head -1")
	CountLines = line("wc -l")
)

func line(unix string) string {
	if runtime.GOOS != "windows" {
		return unix
	}
	self, err := os.Executable()
	if err != nil {
		panic(err)
	}
	return `"` + filepath.ToSlash(self) + `" ` + marker + " " + unix
}

func init() {
	if len(os.Args) < 3 || os.Args[1] != marker {
		return
	}
	// What goes wrong here shows in the output that the test checks.
	switch strings.Join(os.Args[2:], " ") {
	case "cat":
		_, _ = io.Copy(os.Stdout, os.Stdin)
	case "head -1":
		first, _ := bufio.NewReader(os.Stdin).ReadString('\n')
		fmt.Print(first)
	case "wc -l":
		all, _ := io.ReadAll(os.Stdin)
		fmt.Println(bytes.Count(all, []byte("\n")))
	}
	os.Exit(0)
}
