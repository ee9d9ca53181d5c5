//go:build slow

package compat

import (
	"fmt"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kv/node"
)

// A mark names an intended break as KIND:NAME, where * in the name stands for any text. It is written in a comment at
// the end of the changelog's line about that break:
//
//   - `leader -o json` has `leader` in place of `name`. <!-- compat: json:leader.name -->
var markComment = regexp.MustCompile(`(?s)<!--\s*compat:(.*?)-->`)

// The kinds of marks, by the test that judges them.
var (
	goKinds     = []string{"go"}
	grpcKinds   = []string{"grpc"}
	flagKinds   = []string{"command", "flag"}
	outputKinds = []string{"plain", "exit", "json", "metric", "mixed"}
)

// facts are sentences about a program, each with the mark that would allow a new version to break it.
type facts map[string]string

// marksIn returns the marks in the section of a changelog whose heading has a version. The marks of earlier sections
// describe breaks that the last release already has.
func marksIn(changelog, version string) (marks []string) {
	for section := range strings.SplitSeq("\n"+changelog, "\n## ") {
		heading, _, _ := strings.Cut(section, "\n")
		if !slices.Contains(strings.Fields(heading), version) {
			continue
		}
		for _, comment := range markComment.FindAllStringSubmatch(section, -1) {
			marks = append(marks, strings.Fields(comment[1])...)
		}
	}
	return marks
}

func allMarks(t *testing.T) []string {
	changelog, err := os.ReadFile(repository + "/CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	return marksIn(string(changelog), node.Version)
}

func hasKind(mark string, kinds []string) bool {
	kind, _, _ := strings.Cut(mark, ":")
	return slices.Contains(kinds, kind)
}

// marksOf returns the marks of this version that have one of some kinds.
func marksOf(t *testing.T, kinds []string) []string {
	return slices.DeleteFunc(allMarks(t), func(mark string) bool { return !hasKind(mark, kinds) })
}

// covers reports whether a listed mark allows a break. The mark of a JSON object or a Go type also covers its parts.
func covers(listed, mark string) bool {
	isSame, _ := path.Match(listed, mark) // a malformed pattern covers nothing, and is reported for that
	isPart, _ := path.Match(listed+".*", mark)
	return isSame || (isPart && strings.Contains(listed, "."))
}

// unlisted returns a complaint for each mark that the broken facts need, and that the changelog lacks.
func unlisted(listed []string, broken facts) (complaints []string) {
	byMark := make(map[string][]string)
	for _, fact := range slices.Sorted(maps.Keys(broken)) {
		mark := broken[fact]
		if !slices.ContainsFunc(listed, func(l string) bool { return covers(l, mark) }) {
			byMark[mark] = append(byMark[mark], fact)
		}
	}
	var needed []string
	for _, mark := range slices.Sorted(maps.Keys(byMark)) {
		if slices.ContainsFunc(needed, func(whole string) bool { return covers(whole, mark) }) {
			continue
		}
		needed = append(needed, mark)
		complaints = append(complaints, fmt.Sprintf("this version breaks what was true of the last release:\n  %s\n"+
			"If that is intended, end its line in CHANGELOG.md with <!-- compat: %s -->",
			strings.Join(byMark[mark], "\n  "), mark))
	}
	return complaints
}

// needless returns a complaint for each listed mark that covers no broken fact.
func needless(listed []string, broken facts) (complaints []string) {
	marks := slices.Collect(maps.Values(broken))
	for _, l := range listed {
		if !slices.ContainsFunc(marks, func(mark string) bool { return covers(l, mark) }) {
			complaints = append(complaints, "CHANGELOG.md has the mark "+l+", but no such break was found. Remove it")
		}
	}
	return complaints
}

// expectListed fails unless the changelog's marks of some kinds are exactly those of the broken facts.
func expectListed(t *testing.T, kinds []string, broken facts) {
	t.Helper()
	listed := marksOf(t, kinds)
	for _, complaint := range slices.Concat(unlisted(listed, broken), needless(listed, broken)) {
		t.Error(complaint)
	}
}

// No test would judge a mark of another kind.
func TestChangelogHasKnownMarks(t *testing.T) {
	kinds, marks := slices.Concat(goKinds, grpcKinds, flagKinds, outputKinds), allMarks(t)
	for i, mark := range marks {
		if !hasKind(mark, kinds) {
			t.Errorf("the mark %s in CHANGELOG.md is not KIND:NAME with one of the kinds %v", mark, kinds)
		}
		if slices.Contains(marks[:i], mark) {
			t.Errorf("CHANGELOG.md has the mark %s twice", mark)
		}
	}
}

func TestMarksAreJudged(t *testing.T) {
	listed := marksIn(`# Changelog
## 1.1.0
### Breaks
- One. <!-- compat: go:client.A* json:leader.name -->
- Two. <!-- a remark --> <!-- compat:
  flag:get.hex -->
## 1.0.0
- Three. <!-- compat: exit:put -->`, "1.1.0")
	if want := []string{"go:client.A*", "json:leader.name", "flag:get.hex"}; !slices.Equal(listed, want) {
		t.Fatalf("the marks are %q, want %q", listed, want)
	}
	broken := facts{
		"a": "go:client.At", "b": "json:leader.name.first", "c": "json:put.prev", "d": "json:put.prev",
		"e": "json:put.prev.key",
	}
	got := unlisted(listed, broken)
	if len(got) != 1 || !strings.Contains(got[0], "c\n  d\n") || !strings.HasSuffix(got[0], " json:put.prev -->") {
		t.Errorf("unlisted: %q", got)
	}
	got = needless(listed, broken)
	if len(got) != 1 || !strings.Contains(got[0], "flag:get.hex") {
		t.Errorf("needless: %q", got)
	}
}
