package main

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// manualPages returns the paths of all pages in docs and its folders.
func manualPages(t *testing.T, root fs.FS) (pages []string) {
	must(t, fs.WalkDir(root, "docs", func(file string, _ fs.DirEntry, err error) error {
		if path.Ext(file) == ".md" {
			pages = append(pages, file)
		}
		return err
	}))
	return pages
}

func TestIndexLinksEachPage(t *testing.T) {
	t.Parallel()
	root := os.DirFS(repository)
	index, err := fs.ReadFile(root, indexPage)
	must(t, err)
	doors := []string{
		"architecture.md", "commands.md", "lessons.md", "raft.md", "shell.md", "tour.md", "upgrade.md",
		"operate", "use",
	}
	for _, page := range manualPages(t, root) {
		if page == indexPage {
			continue
		}
		below := strings.TrimPrefix(page, "docs/")
		if !strings.Contains(string(index), "]("+below+")") {
			t.Errorf("%s does not link %s", indexPage, page)
		}
		door, _, _ := strings.Cut(below, "/")
		if !slices.Contains(doors, door) {
			t.Errorf("%s belongs in one of the folders of docs", page)
		}
	}
}

func TestArchitectureMapsEachFolder(t *testing.T) {
	t.Parallel()
	root := os.DirFS(repository)
	page, err := fs.ReadFile(root, "docs/architecture.md")
	must(t, err)
	drawn := foldersInTree(string(page))
	for _, folder := range drawn {
		if _, err := fs.Stat(root, folder); err != nil {
			t.Errorf("the tree in docs/architecture.md: %v", err)
		}
	}
	for _, parent := range []string{"client", "cmd/kv/internal", "internal", "node", "repl", "repl/builtin"} {
		entries, err := fs.ReadDir(root, parent)
		must(t, err)
		for _, entry := range entries {
			isPart := entry.IsDir() && entry.Name() != "testdata"
			if folder := path.Join(parent, entry.Name()); isPart && !slices.Contains(drawn, folder) {
				t.Errorf("the tree in docs/architecture.md lacks %s", folder)
			}
		}
	}
	for _, match := range regexp.MustCompile("`(\\w+/[\\w/.]+)`").FindAllStringSubmatch(string(page), -1) {
		if _, err := fs.Stat(root, match[1]); err != nil {
			t.Errorf("docs/architecture.md: %v", err)
		}
	}
}

// foldersInTree returns the path of each line of a page that begins with a folder. Two spaces indent a subfolder.
func foldersInTree(page string) (folders []string) {
	var parents []string
	for _, match := range regexp.MustCompile(`(?m)^((?:  )*)([a-z0-9/]+)/(?: |$)`).FindAllStringSubmatch(page, -1) {
		parents = append(parents[:len(match[1])/2], match[2])
		folders = append(folders, path.Join(parents...))
	}
	return folders
}
