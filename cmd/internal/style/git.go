package main

import (
	"bytes"
	"cmp"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// changedFile is a file of Go that differs from the base commit.
type changedFile struct {
	path  string
	isNew bool   // all its lines count as changed
	hunks []hunk // otherwise, those that do
}

// hunk is a run of changed lines.
type hunk struct{ first, count int }

func (f changedFile) changed(line int) bool {
	contains := func(h hunk) bool { return h.first <= line && line < h.first+h.count }
	return f.isNew || slices.ContainsFunc(f.hunks, contains)
}

// repository is a working tree of git.
type repository struct{ dir string }

func (r repository) git(args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.Command("git", args...)
	cmd.Dir, cmd.Stderr = r.dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w: %s", strings.Join(args, " "), err, bytes.TrimSpace(stderr.Bytes()))
	}
	return string(out), nil
}

// changedFiles compares the working tree with the commit base. A file that git sees as renamed keeps its old lines.
func (r repository) changedFiles(base string) ([]changedFile, error) {
	if _, err := r.git("cat-file", "-e", base+"^{commit}"); err != nil {
		return nil, fmt.Errorf("the style of new lines cannot be checked without the commit %s.\n"+
			"In a shallow clone, run: git fetch --unshallow\n"+
			"In a copy without history, clone the repository with git.\n%w", base, err)
	}
	// The flags override what a user may have configured.
	diff, err := r.git("-c", "core.quotePath=false", "diff", "--unified=0", "--inter-hunk-context=0", "--find-renames",
		"--diff-filter=d", "--no-color", "--no-ext-diff", "--no-prefix", base, "--", "*.go")
	if err != nil {
		return nil, err
	}
	var files []changedFile
	for _, ofFile := range strings.Split(diff, "\n+++ ")[1:] { // a line of Go never begins with "++ "
		path, _, _ := strings.Cut(ofFile, "\n")
		path = strings.TrimSuffix(path, "\t") // which follows a name with a blank
		files = append(files, changedFile{path: path, hunks: hunksOf(ofFile)})
	}
	untracked, err := r.git("ls-files", "-z", "--others", "--exclude-standard", "--", "*.go")
	for path := range strings.FieldsFuncSeq(untracked, func(r rune) bool { return r == 0 }) {
		files = append(files, changedFile{path: path, isNew: true})
	}
	return files, err
}

// hunkHeader matches "@@ -7,2 +9,3 @@", which says that three lines from line 9 on are new. A count of 1 is left out.
var hunkHeader = regexp.MustCompile(`(?m)^@@ -\S+ \+(\d+)(?:,(\d+))? @@`)

// hunksOf returns the changed lines in the diff of one file.
func hunksOf(diff string) (hunks []hunk) {
	for _, match := range hunkHeader.FindAllStringSubmatch(diff, -1) {
		first, _ := strconv.Atoi(match[1])
		count, _ := strconv.Atoi(cmp.Or(match[2], "1"))
		hunks = append(hunks, hunk{first, count})
	}
	return hunks
}
