package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func moduleWith(files ...string) *module {
	root := fstest.MapFS{"copied/linked/a.go": {}}
	for _, file := range files {
		root[file] = &fstest.MapFile{Data: []byte("text of " + file)}
	}
	return &module{name: "example.com/m@v1.0.0", files: root, packages: []string{"copied/linked"}}
}

func TestOnlyNoticesOfLinkedPackagesCount(t *testing.T) {
	m := moduleWith("LICENSE-MIT", "NOTICE.txt", "README.md", "license.go", "copied/Licence.md", "unused/LICENSE")
	var want []notice
	for _, file := range []string{"LICENSE-MIT", "NOTICE.txt", "copied/Licence.md"} {
		want = append(want, notice{m.name, file, "text of " + file})
	}
	if got, err := m.notices(); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestModuleWithoutLicenseIsRefused(t *testing.T) {
	m := moduleWith("NOTICE", "copied/LICENSE")
	if _, err := m.notices(); err == nil || !strings.Contains(err.Error(), m.name) {
		t.Errorf("got %v, want an error that names the module", err)
	}
}

func TestEqualTextsStandOnce(t *testing.T) {
	got := format([]notice{{"a", "LICENSE", "same\n"}, {"b", "NOTICE", "other"}, {"c", "COPYING", "same\r\n"}})
	want := regexp.MustCompile(`\na: LICENSE\nc: COPYING\n=+\n\nsame\n\n=+\nb: NOTICE\n=+\n\nother\n$`)
	if !want.MatchString(got) {
		t.Errorf("got:\n%s", got)
	}
}

// This test also fails as soon as somebody adds a module without a license.
func TestNoticesOfThePrograms(t *testing.T) {
	for p, hasTerminal := range map[program]bool{
		{path: "kv/cmd/kv", os: "linux", arch: "amd64"}: true,
		{path: "kv/cmd/tab", os: "js", arch: "wasm"}:    false,
	} {
		notices, err := p.notices()
		if err != nil {
			t.Fatal(err)
		}
		if notices[0].module != "kv" {
			t.Errorf("the notices of %s begin with %s", p.path, notices[0].module)
		}
		text := format(notices)
		for part, want := range map[string]bool{
			"github.com/hashicorp/raft@v":         true,
			"Mozilla Public License, version 2.0": true,
			"github.com/chzyer/readline@v":        hasTerminal,
			"github.com/chromedp":                 false, // only tests use it
		} {
			if got := strings.Contains(text, part); got != want {
				t.Errorf("the notices of %s have %q: %t, want %t", p.path, part, got, want)
			}
		}
	}
}
