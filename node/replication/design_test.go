package replication

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
)

// Each workaround in DESIGN.md names a file and tests that exist, and each test of the library alone is named.
func TestTableOfWorkarounds(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	files, tests := make(map[string]bool), make(map[string]bool)
	declared := regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)\w+)|^\t\{"(\w+)", \d`)
	root := os.DirFS("../..")
	err := fs.WalkDir(root, ".", func(name string, _ fs.DirEntry, err error) error {
		files[path.Join(path.Base(path.Dir(name)), path.Base(name))] = true
		if err != nil || !strings.HasSuffix(name, "_test.go") {
			return err
		}
		source, err := fs.ReadFile(root, name)
		for _, m := range declared.FindAllStringSubmatch(string(source), -1) {
			tests[m[1]], tests["TestCases/"+m[2]] = true, true
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	design, err := os.ReadFile("DESIGN.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(design), "| the library | kv |")
	for line := range strings.Lines(table) {
		cells := strings.Split(strings.ReplaceAll(line, "`", ""), " | ")
		if len(cells) != 4 || strings.HasPrefix(line, "| **") {
			continue
		}
		if !files[cells[2]] {
			t.Errorf("there is no file %s", cells[2])
		}
		for name := range strings.SplitSeq(strings.TrimRight(cells[3], " |\n"), ", ") {
			if !tests[name] {
				t.Errorf("there is no test %s", name)
			}
		}
	}
	for name := range tests {
		if strings.HasPrefix(name, "TestLibrary") && !strings.Contains(table, "`"+name+"`") {
			t.Errorf("%s is not in the table", name)
		}
	}
}
