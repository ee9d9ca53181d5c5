package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// TestShippedManual checks the manual that a release would carry. .ci/install sets KV_TEST_MANUALS to the directories
// that it has unpacked from a release instead.
func TestShippedManual(t *testing.T) {
	t.Parallel()
	dirs := filepath.SplitList(os.Getenv("KV_TEST_MANUALS"))
	if len(dirs) == 0 {
		dirs = []string{t.TempDir()}
		for root := range shipped {
			must(t, ship(os.DirFS(repository), root, dirs[0]))
		}
	}
	pages := []string{"README.md", "CHANGELOG.md"}
	for _, page := range manualPages(t, os.DirFS(repository)) {
		if slices.Contains(pages, placeOf(page)) {
			t.Errorf("%s would overwrite another page", page)
		}
		pages = append(pages, placeOf(page))
	}
	for _, dir := range dirs {
		for _, file := range append(pages, "examples/operate/alerts.yml", "examples/operate/dashboard.json") {
			if info, err := os.Stat(filepath.Join(dir, file)); err != nil || info.Size() == 0 {
				t.Errorf("%s lacks %s", dir, file)
			}
		}
		for _, link := range brokenLinks(t, os.DirFS(dir)) {
			t.Errorf("%s: the link in %s is dead", dir, link)
		}
	}
}
