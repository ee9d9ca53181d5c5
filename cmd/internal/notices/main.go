// Notices prints the licenses and notices of all code that is linked into a program: kv's own, Go's, and those of the
// modules. It fails if a module has no license. The archives, the packages, the image and the site carry its output.
//
//	go run ./cmd/internal/notices [-os GOOS] [-arch GOARCH] [-tags TAGS] PACKAGE
package main

import (
	_ "embed"
	"flag"
	"fmt"
	"log"
	"runtime"
	"strings"
)

// goLicense is a copy, because Debian and Homebrew install Go without this file in GOROOT.
//
//go:embed GO-LICENSE
var goLicense string

const introduction = `Licenses and notices

kv contains Go's runtime and standard library, and unmodified code of the modules below.
The source code of each module is available under that module's license, which is the
Mozilla Public License 2.0 for some of them. To get the source code, run:

    go mod download -json MODULE@VERSION
`

func main() {
	log.SetFlags(0)
	var p program
	flag.StringVar(&p.os, "os", runtime.GOOS, "the operating system of the program")
	flag.StringVar(&p.arch, "arch", runtime.GOARCH, "the architecture of the program")
	flag.StringVar(&p.tags, "tags", "", "the build tags of the program")
	flag.Parse()
	if flag.NArg() != 1 {
		log.Fatal("usage: notices [-os GOOS] [-arch GOARCH] [-tags TAGS] PACKAGE")
	}
	p.path = flag.Arg(0)
	notices, err := p.notices()
	if err == nil {
		_, err = fmt.Print(format(append(notices, notice{"Go", "LICENSE", goLicense})))
	}
	if err != nil {
		log.Fatal("notices: ", err)
	}
}

// format gives each text once, below the names of all files that have this text.
func format(notices []notice) string {
	var texts []string
	headings := make(map[string]string)
	for _, n := range notices {
		text := strings.Trim(strings.ReplaceAll(n.text, "\r\n", "\n"), "\n")
		if headings[text] == "" {
			texts = append(texts, text)
		}
		headings[text] += fmt.Sprintf("%s: %s\n", n.module, n.file)
	}
	var out strings.Builder
	out.WriteString(introduction)
	rule := strings.Repeat("=", 80)
	for _, text := range texts {
		fmt.Fprintf(&out, "\n%s\n%s%s\n\n%s\n", rule, headings[text], rule, text)
	}
	return out.String()
}
