package main

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// mention matches a page that a message, a comment, a unit or the chart names. Its groups are an optional heading, as
// in `"Replace a member" in docs/operate/members.md`, the path, and an optional anchor.
var mention = regexp.MustCompile(`(?:"([^"\\\n]+)\\?" in )?([\w./-]*\w\.md)\b(#[\w-]+)?`)

// brokenMentions returns the pages and headings that files other than Markdown name, but that do not exist.
func brokenMentions(t *testing.T, root fs.FS) (broken []string) {
	// The tests in manual and notices make up pages. The other folders are not source.
	skipped := []string{"cmd/internal/manual", "cmd/internal/notices", ".git", "data", "dist"}
	known := make(map[string][]string)
	must(t, fs.WalkDir(root, ".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (slices.Contains(skipped, file) || entry.Name() == "node_modules"):
			return fs.SkipDir
		case !entry.Type().IsRegular() || path.Ext(file) == ".md":
			return nil
		}
		text, err := fs.ReadFile(root, file)
		if slices.Contains(text, 0) { // a program or a picture
			return err
		}
		for line := range strings.Lines(string(text)) {
			if !strings.Contains(line, ".md") { // the pattern is too slow for the whole source
				continue
			}
			for _, match := range mention.FindAllStringSubmatch(line, -1) {
				target := match[2] + match[3]
				if match[1] != "" {
					target = match[2] + "#" + anchor(match[1])
				}
				if !mentionExists(root, known, file, target) {
					broken = append(broken, file+": "+target)
				}
			}
		}
		return err
	}))
	return broken
}

// mentionExists looks for a page beside the file that names it, in the root of the source, and in docs.
func mentionExists(root fs.FS, known map[string][]string, file, target string) bool {
	target = strings.Replace(target, "/usr/share/doc/kv/", "docs/", 1)
	return slices.ContainsFunc([]string{file, "README.md", indexPage}, func(from string) bool {
		return leadsSomewhere(root, known, from, target)
	})
}

func TestMentionedPagesExist(t *testing.T) {
	t.Parallel()
	for _, page := range brokenMentions(t, os.DirFS(repository)) {
		t.Errorf("%s does not exist", page)
	}
}

func TestBrokenMentionsAreFound(t *testing.T) {
	t.Parallel()
	got := brokenMentions(t, fstest.MapFS{
		"docs/use/a.md": {Data: []byte("## First step")},
		"alerts.yml":    {Data: []byte("See docs/a.md, use/a.md#first-step and use/a.md#last.")},
		"kv.service":    {Data: []byte("# /usr/share/doc/kv/use/a.md, /usr/share/doc/kv/a.md")},
		"node/a.go":     {Data: []byte(`"see \"First step\" in docs/use/a.md, or \"Next step\" in docs/use/a.md."`)},
	})
	want := []string{
		"alerts.yml: docs/a.md", "alerts.yml: use/a.md#last",
		"kv.service: /usr/share/doc/kv/a.md", "node/a.go: docs/use/a.md#next-step",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
