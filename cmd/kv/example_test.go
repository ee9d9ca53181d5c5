package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
)

// examples are the programs in examples/, with patterns of all that they print.
var examples = map[string]string{
	"quickstart": `put: a majority has it on disk, as revision \d+
get: "hello", version 1
stale get: n\d answered, .* after its last contact with the leader
list: quickstart/greeting = "hello"
delete: 1 key
leader: n\d at .*, in term \d+
`,
	"lock": `slow: has the lock
fast: has the lock, with token \d+ after \d+
slow: write refused: another worker holds the lock
the account has: fast was here
`,
	"counter":      `5 workers counted to 100; .*\n`,
	"queue":        `3 workers took 12 of 12 jobs, and 0 of them twice\n`,
	"config-watch": `loaded: config/color=blue.*\nnow: config/theme=dark\n`,
	"leader-election": `(?:(?:ada|grace|barbara) is the leader; its write was done: true
){3}`,
}

// TestExamples runs each example twice on one cluster, as the README says.
func TestExamples(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	addr := sharedCluster(t)
	for name, want := range examples {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			program := buildProgram(t, "kv/examples/"+name)
			for range 2 {
				r := runExample(t, program, addr)
				if r.expect(t, 0); !regexp.MustCompile("^" + want + "$").MatchString(r.out) {
					t.Errorf("it prints\n%s\nwant\n%s", r.out, want)
				}
			}
			if name == "counter" {
				runExample(t, program, "a:b:c").expect(t, 1, "counter: ", "HOST:PORT")
				runExample(t, program, "").expect(t, 0, "starting a playground", "5 workers counted to 100;")
			}
		})
	}
}

// buildProgram returns the file of a package's program. `go run` keeps a program in the build cache, whereas
// `go build` would link it each time. Each call of go takes longer than an example, so the program is copied out.
func buildProgram(t *testing.T, pkg string) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), filepath.Base(pkg))
	build := exec.Command("go", "run", "-exec", "cp", pkg, program)
	if runtime.GOOS == "windows" { // which has no cp
		program += ".exe"
		build = exec.Command("go", "build", "-o", program, pkg)
	}
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return program
}

func runExample(t *testing.T, program, addr string) result {
	t.Helper()
	cmd := exec.Command(program)
	cmd.Env = append(os.Environ(), "KV_ADDR="+addr)
	return finish(t, cmd)
}

// TestAllExamplesAreTested: one that is a module of its own has its own tests.
func TestAllExamplesAreTested(t *testing.T) {
	t.Parallel()
	programs, err := filepath.Glob("../../examples/*/main.go")
	must(t, err)
	for _, file := range programs {
		dir := filepath.Dir(file)
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err != nil && examples[filepath.Base(dir)] == "" {
			t.Errorf("%s is not tested", strings.TrimPrefix(dir, "../../"))
		}
	}
}
