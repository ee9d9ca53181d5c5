package compat

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// examples has unchanged copies of the examples of a release. They import a package that is internal to examples.
const examples = "../../../examples/testdata/e01555d"

// endings has a part of what each example prints.
var endings = map[string]string{
	"config-watch":    "now: map[config/theme:dark]",
	"counter":         "5 workers counted to 100",
	"leader-election": "all have served",
	"lock":            "the account says: fast was here",
	"queue":           "took 12 jobs of 12; most often taken: 1 time",
	"quickstart":      `list: quickstart/greeting = "hello"`,
}

func TestExamplesOfE01555dCompile(t *testing.T) {
	t.Parallel()
	args := []string{"list", "-export"} // compiles, but does not link
	for name := range endings {
		args = append(args, filepath.Join(examples, name))
	}
	if out, err := exec.Command("go", args...).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestExamplesOfE01555dRun(t *testing.T) {
	programs(t)
	for name, want := range endings {
		cmd := exec.Command("go", "run", filepath.Join(examples, name))
		cmd.Env = append(cmd.Environ(), "KV_ADDR=") // each starts a playground
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), want) {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}
