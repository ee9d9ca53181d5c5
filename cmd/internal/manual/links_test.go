package main

import (
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

var (
	codeBlock   = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	inlineCode  = regexp.MustCompile(codeSpan)
	link        = regexp.MustCompile(`(?m)\]\(([^)\s]+)[^)]*\)|^\[[^\]]+\]: +(\S+)|\b(?:src|href)="([^"]+)"`)
	heading     = regexp.MustCompile(`(?m)^#+ +(.*)$`)
	punctuation = regexp.MustCompile(`[^\pL\pN _-]`)
)

// anchor returns the name of a heading in a link, as GitHub makes it.
func anchor(title string) string {
	return strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(title), ""), " ", "-")
}

// anchors returns the anchors of a Markdown text. A repeated heading gets a number.
func anchors(text string) (all []string) {
	seen := make(map[string]int)
	for _, match := range heading.FindAllStringSubmatch(codeBlock.ReplaceAllString(text, ""), -1) {
		name := anchor(match[1])
		if seen[name]++; seen[name] > 1 {
			name = fmt.Sprint(name, "-", seen[name]-1)
		}
		all = append(all, name)
	}
	return all
}

// leadsSomewhere reports whether the target of a link in a file exists. Links to other sites are not followed. known
// keeps the anchors of the files that were read.
func leadsSomewhere(root fs.FS, known map[string][]string, file, target string) bool {
	u, err := url.Parse(target)
	if err != nil || u.Scheme != "" {
		return err == nil
	}
	if u.Path != "" {
		file = path.Join(path.Dir(file), u.Path)
	}
	if u.Fragment == "" || path.Ext(file) != ".md" {
		_, err := fs.Stat(root, file)
		return err == nil
	}
	if known[file] == nil {
		text, _ := fs.ReadFile(root, file) // a missing file has no anchors
		known[file] = anchors(string(text))
	}
	return slices.Contains(known[file], u.Fragment)
}

func forEachMarkdownFile(t *testing.T, root fs.FS, visit func(file, text string)) {
	must(t, fs.WalkDir(root, ".", func(file string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && file != "." && (entry.Name()[0] == '.' || entry.Name() == "node_modules") {
			return fs.SkipDir
		}
		if err != nil || path.Ext(file) != ".md" {
			return err
		}
		text, err := fs.ReadFile(root, file)
		visit(file, string(text))
		return err
	}))
}

// brokenLinks returns the links in all Markdown files that lead nowhere, as FILE: TARGET.
func brokenLinks(t *testing.T, root fs.FS) (broken []string) {
	known := make(map[string][]string)
	forEachMarkdownFile(t, root, func(file, text string) {
		prose := inlineCode.ReplaceAllString(codeBlock.ReplaceAllString(text, ""), "")
		for _, match := range link.FindAllStringSubmatch(prose, -1) {
			if target := strings.Join(match[1:], ""); !leadsSomewhere(root, known, file, target) {
				broken = append(broken, file+": "+target)
			}
		}
	})
	return broken
}

func TestLinks(t *testing.T) {
	t.Parallel()
	for _, link := range brokenLinks(t, os.DirFS(repository)) {
		t.Errorf("%s does not exist", link)
	}
}

func TestArchitectureLinksEachDesign(t *testing.T) {
	t.Parallel()
	root := os.DirFS(repository)
	page, err := fs.ReadFile(root, "docs/architecture.md")
	must(t, err)
	for _, top := range []string{"client", "cmd", "node", "proto", "repl"} {
		must(t, fs.WalkDir(root, top, func(file string, _ fs.DirEntry, err error) error {
			if path.Base(file) == "DESIGN.md" && !strings.Contains(string(page), "](../"+file+")") {
				t.Errorf("docs/architecture.md does not link %s", file)
			}
			return err
		}))
	}
}

// misplacedCommits returns the places in the manual that name the commit of a release outside the table of formats, as
// FILE:LINE: COMMIT, and the commits that the table lacks.
func misplacedCommits(t *testing.T, root fs.FS, commits []string) (faults []string) {
	const tablePage, tableHeading = "docs/upgrade.md", "## Versions and formats"
	inTable := make(map[string]bool)
	for _, page := range append(manualPages(t, root), "README.md") {
		text, err := fs.ReadFile(root, page)
		must(t, err)
		section := ""
		for i, line := range strings.Split(string(text), "\n") {
			if heading.MatchString(line) {
				section = line
			}
			isRow := page == tablePage && section == tableHeading && strings.HasPrefix(line, "|")
			for _, commit := range commits {
				switch {
				case !strings.Contains(line, commit):
				case isRow:
					inTable[commit] = true
				default:
					faults = append(faults, fmt.Sprintf("%s:%d: %s", page, i+1, commit))
				}
			}
		}
	}
	for _, commit := range commits {
		if !inTable[commit] {
			faults = append(faults, tablePage+": the table lacks "+commit)
		}
	}
	return faults
}

// Users know no commits. Each release has a stored cluster that is named after its commit.
func TestManualNamesCommitsOnlyInTheTableOfFormats(t *testing.T) {
	t.Parallel()
	root := os.DirFS(repository)
	archives, err := fs.Glob(root, "node/testdata/releases/*.tar.gz")
	must(t, err)
	if len(archives) == 0 {
		t.Fatal("found no stored cluster of a release")
	}
	var commits []string
	for _, archive := range archives {
		commits = append(commits, strings.TrimSuffix(path.Base(archive), ".tar.gz"))
	}
	for _, fault := range misplacedCommits(t, root, commits) {
		t.Errorf("%s; give a commit only in the table of formats, and elsewhere the version or protocol", fault)
	}
}

func TestMisplacedCommitsAreFound(t *testing.T) {
	t.Parallel()
	got := misplacedCommits(t, fstest.MapFS{
		"README.md": {Data: []byte("## Versions and formats\n| aaa1111 |")},
		"docs/upgrade.md": {
			Data: []byte("## Versions and formats\n| aaa1111 |\nsee aaa1111\n## Upgrade\n| bbb2222 |"),
		},
	}, []string{"aaa1111", "bbb2222"})
	want := []string{
		"docs/upgrade.md:3: aaa1111",
		"docs/upgrade.md:5: bbb2222",
		"README.md:2: aaa1111",
		"docs/upgrade.md: the table lacks bbb2222",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestBrokenLinksAreFound(t *testing.T) {
	t.Parallel()
	got := brokenLinks(t, fstest.MapFS{
		"a.md":      {Data: []byte("# Top\n[1](docs/b.md#the--o-flag) [2](docs/b.md#code) [3](#top) [4](c.md) `[5](d.md)` [6](https://example.com/x) ![7](e.png)")},
		"docs/b.md": {Data: []byte("## The `-o` flag\n```\n# code\n```\n[8](../a.md) [9](a.md)")},
	})
	if want := []string{"a.md: docs/b.md#code", "a.md: c.md", "a.md: e.png", "docs/b.md: a.md"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
