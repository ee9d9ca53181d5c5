// Command manual writes the manual as packages and archives carry it: one directory with the pages, the README and the
// files for operators. Links among them keep working. A link to any other part of the source becomes text that names
// its path, because the source has no public address.
//
//	go run ./cmd/internal/manual SOURCE DIRECTORY
package main

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

// shipped has the files and directories of the source that belong to the manual, each with its path there.
var shipped = map[string]string{
	"docs":               ".",
	"README.md":          "README.md",
	"CHANGELOG.md":       "CHANGELOG.md",
	"repl/page/page.gif": "page.gif", // the README shows it
	"examples/operate":   "examples/operate",
}

// indexPage is the index of the manual in the source. Beside the project's README it needs another name, shippedIndex.
const indexPage, shippedIndex = "docs/README.md", "index.md"

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: manual SOURCE DIRECTORY")
		os.Exit(2)
	}
	for root := range shipped {
		if err := ship(os.DirFS(os.Args[1]), root, os.Args[2]); err != nil {
			fmt.Fprintln(os.Stderr, "manual:", err)
			os.Exit(1)
		}
	}
}

// ship copies the files at or below root to their places in dir.
func ship(source fs.FS, root, dir string) error {
	return fs.WalkDir(source, root, func(file string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := fs.ReadFile(source, file)
		if err != nil {
			return err
		}
		if path.Ext(file) == ".md" {
			data = []byte(relink(file, string(data)))
		}
		to := filepath.Join(dir, placeOf(file))
		if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
			return err
		}
		return os.WriteFile(to, data, 0o644)
	})
}

// placeOf returns the path in the manual of a path in the source, "" if it is not shipped.
func placeOf(file string) string {
	if file == indexPage {
		return shippedIndex
	}
	for from, to := range shipped {
		if below, ok := strings.CutPrefix(file+"/", from+"/"); ok {
			return path.Join(to, below)
		}
	}
	return ""
}

const codeSpan = "`[^`\n]*`"

// markup matches a link or an image, with its text and its target. It also matches code, which has no links.
var markup = regexp.MustCompile("(?ms)^ *```.*?^ *```|" + codeSpan + `|(!?)\[((?:` + codeSpan + "|[^][`])*)" + `\]\(([^)\s]+)[^)]*\)`)

// relink returns the Markdown text of a shipped file with links that work at its place in the manual.
func relink(file, page string) string {
	return markup.ReplaceAllStringFunc(page, func(match string) string {
		parts := markup.FindStringSubmatch(match)
		if parts == nil || parts[3] == "" {
			return match
		}
		image, text, target := parts[1], parts[2], parts[3]
		linked, _, _ := strings.Cut(target, "#")
		if linked == "" || strings.Contains(linked, ":") { // on this page, or on another site
			return match
		}
		anchor := target[len(linked):]
		linked = path.Join(path.Dir(file), linked)
		switch place := placeOf(linked); {
		case place != "":
			toTop := strings.Repeat("../", strings.Count(placeOf(file), "/"))
			return fmt.Sprintf("%s[%s](%s%s%s)", image, text, toTop, place, anchor)
		case strings.Trim(text, "`") == linked:
			return text
		default:
			return fmt.Sprintf("%s (`%s` in the source)", text, linked)
		}
	})
}
