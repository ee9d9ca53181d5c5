//go:build slow

package command

import (
	"flag"
	"os"
	"os/user"
	"slices"
	"strings"
	"testing"
)

func TestPaths(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("USERPROFILE", home)
	t.Chdir(t.TempDir())
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{"~/old", home + "/backups"} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	var value string
	save := &Command{Name: "save", Args: "[FILE] [PREFIX]", New: func(f *flag.FlagSet) Run {
		f.StringVar(&value, "dir", "", "save in `DIR`")
		f.StringVar(&value, "data", "", "keep data in `DIRECTORY`")
		f.StringVar(&value, "key", "", "only `KEY`")
		return nil
	}}
	for line, want := range map[string]string{
		"~/a ~/b":                home + "/a ~/b",
		"-- ~":                   home,
		"~" + me.Username + "/a": me.HomeDir + "/a",
		"./~/a":                  "./~/a",
		"~draft.csv":             "~draft.csv",
		"a s3://b":               "a s3://b",
		"-dir=~/old":             home + "/old",
		"-data ~/new":            home + "/new",
		"-data ~/old":            "~/old",
		"-key ~/a":               "~/a",
		"~no.such.user/a":        "refused",
		"https://example.com/a":  "refused",
		"-dir s3://bucket/kv":    "refused",
		"-data=gs://bucket":      "refused",
	} {
		if strings.Contains(line, `\`) { // the name of a user of Windows has a domain, and cannot follow a ~
			continue
		}
		_, parsed, err := save.Parse(strings.Fields(line), nil)
		got := value + strings.Join(parsed.Args, " ")
		if err != nil {
			got = "refused"
		}
		if got != want {
			t.Errorf("%q: %s, want %s; %v", line, got, want, err)
		}
	}
	if got := new(Host).Paths("~/b"); !slices.Equal(got, []string{"~/backups/"}) {
		t.Errorf("Tab offers %q", got)
	}
}
