package main

import (
	"bytes"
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
		return "", fmt.Errorf("git %s: %w: %s", args[0], err, bytes.TrimSpace(stderr.Bytes()))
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
	list, err := r.git("diff", "--name-status", "-z", "--find-renames", "--diff-filter=d", base, "--", "*.go")
	if err != nil {
		return nil, err
	}
	var files []changedFile
	for fields := splitAtNUL(list); len(fields) > 0; {
		// A status is followed by one path. That of a rename is followed by the old path and the new one.
		status, paths := fields[0], fields[1:2]
		if strings.HasPrefix(status, "R") {
			paths = fields[1:3]
		}
		fields = fields[1+len(paths):]
		hunks, err := r.hunks(base, paths)
		if err != nil {
			return nil, err
		}
		files = append(files, changedFile{path: paths[len(paths)-1], hunks: hunks})
	}
	untracked, err := r.git("ls-files", "-z", "--others", "--exclude-standard", "--", "*.go")
	for _, path := range splitAtNUL(untracked) {
		files = append(files, changedFile{path: path, isNew: true})
	}
	return files, err
}

func splitAtNUL(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == 0 })
}

// hunkHeader matches "@@ -7,2 +9,3 @@", which says that three lines from line 9 on are new. A count of 1 is left out.
var hunkHeader = regexp.MustCompile(`(?m)^@@ -\S+ \+(\d+)(?:,(\d+))? @@`)

// hunks returns the changed lines of one file, which has two paths if it was renamed.
func (r repository) hunks(base string, paths []string) ([]hunk, error) {
	// The flags override what a user may have configured.
	args := []string{"diff", "--unified=0", "--inter-hunk-context=0", "--find-renames", "--no-color", "--no-ext-diff"}
	diff, err := r.git(slices.Concat(args, []string{base, "--"}, paths)...)
	var hunks []hunk
	for _, match := range hunkHeader.FindAllStringSubmatch(diff, -1) {
		h := hunk{count: 1}
		h.first, _ = strconv.Atoi(match[1])
		if match[2] != "" {
			h.count, _ = strconv.Atoi(match[2])
		}
		hunks = append(hunks, h)
	}
	return hunks, err
}
