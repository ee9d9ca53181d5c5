package testsched

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

// The regressions of safety are the explorer's cases, and the tests of the workarounds for the Raft library.
func TestRegressionsOfSafetyAlwaysRun(t *testing.T) {
	project := os.DirFS("../../..")
	design, err := fs.ReadFile(project, "node/replication/DESIGN.md")
	_, table, found := strings.Cut(string(design), "| the library | kv | in | test |")
	if err != nil || !found {
		t.Fatalf("the table of workarounds is missing: %v", err)
	}
	names := append(regexp.MustCompile(`\bTest\w+`).FindAllString(table, -1), "TestCases", "TestPeerCases")
	runs := plainTests(t, project, "node", "cmd/kv")
	for _, name := range names {
		if !runs[name] {
			t.Errorf("go test ./... does not run %s: the test is missing, slow or long", name)
		}
	}
}

func TestEachPromiseHasItsFileAndItsTest(t *testing.T) {
	project := os.DirFS("../../..")
	page, err := fs.ReadFile(project, "docs/architecture.md")
	table := regexp.MustCompile(`\| promise \| kept by \| guarded by \|.*\n.*\n((?:\|.*\n)+)`).FindSubmatch(page)
	if table == nil {
		t.Fatalf("docs/architecture.md has no table of promises: %v", err)
	}
	runs := plainTests(t, project, "client", "cmd/kv", "node", "proto")
	for row := range strings.Lines(string(table[1])) {
		files := regexp.MustCompile(`[\w/]+\.go\b`).FindAllString(row, -1)
		tests := regexp.MustCompile(`\bTest\w+`).FindAllString(row, -1)
		if len(files) == 0 || len(tests) == 0 {
			t.Errorf("a promise in docs/architecture.md needs a file and a test: %s", row)
		}
		for _, file := range files {
			if _, err := fs.Stat(project, file); err != nil {
				t.Errorf("docs/architecture.md names a file that does not exist: %v", err)
			}
		}
		for _, name := range tests {
			if !runs[name] {
				t.Errorf("docs/architecture.md names %s, but that test is missing, slow or long", name)
			}
		}
	}
}

func TestEachCommandOfTheReadmeHasItsTest(t *testing.T) {
	project := os.DirFS("../../..")
	page, err := os.ReadFile("README.md")
	table := regexp.MustCompile(`\| command of the README \| test \|\n(?:\|.*\n)+`).Find(page)
	if table == nil {
		t.Fatalf("README.md has no table of commands: %v", err)
	}
	for row := range strings.Lines(string(table)) {
		folders := regexp.MustCompile(`repl/[\w/]+`).FindAllString(row, -1)
		if folders == nil {
			folders = []string{"cmd/kv"}
		}
		for _, folder := range folders {
			runs := plainTests(t, project, folder)
			for _, name := range regexp.MustCompile(`\bTest\w+`).FindAllString(row, -1) {
				if !runs[name] {
					t.Errorf("go test ./... does not run %s of %s: the test is missing, slow or long", name, folder)
				}
			}
		}
	}
}

// plainTests returns the names of the tests below some folders that `go test` runs without a flag.
func plainTests(t *testing.T, project fs.FS, folders ...string) map[string]bool {
	t.Helper()
	beginning := regexp.MustCompile(`\nfunc (Test\w+)\(.*(\s+testsched\.(Slow|Long)\()?`)
	slowTag := regexp.MustCompile(`^//go:build slow\b`)
	names := map[string]bool{}
	for _, folder := range folders {
		err := fs.WalkDir(project, folder, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, "_test.go") {
				return err
			}
			source, err := fs.ReadFile(project, path)
			if slowTag.Match(source) {
				return err
			}
			for _, match := range beginning.FindAllStringSubmatch(string(source), -1) {
				if match[2] == "" {
					names[match[1]] = true
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return names
}
