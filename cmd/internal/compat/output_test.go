package compat

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// facts is what programs can rely on, as a set of sentences.
type facts map[string]bool

// compare fails if a fact about the release is not one about this version. Some fields appear only with the right
// timing. So a fact counts if it holds in each of up to three runs of the release, and in no run of this version.
func compare(t *testing.T, observe func(p place, program string, f facts)) {
	forEachRelease(t, func(t *testing.T, release, current string) {
		var lost facts
		for run := 0; run == 0 || run < 3 && len(lost) > 0; run++ {
			before, now := facts{}, facts{}
			observe(newPlace(t), release, before)
			observe(newPlace(t), current, now)
			if run == 0 {
				lost = maps.Clone(before)
			}
			maps.DeleteFunc(lost, func(fact string, _ bool) bool { return now[fact] || !before[fact] })
		}
		for _, fact := range slices.Sorted(maps.Keys(lost)) {
			t.Errorf("true only of the release: %s", fact)
		}
	})
}

// addJSON adds the path and the type of each field in the JSON values of an output.
func (f facts) addJSON(line, output string) {
	var add func(path string, v any)
	add = func(path string, v any) {
		switch v := v.(type) {
		case nil:
		case map[string]any:
			for name, field := range v {
				add(path+"."+name, field)
			}
		case []any:
			for _, element := range v {
				add(path+"[]", element)
			}
		default:
			f[fmt.Sprintf("`%s` has the JSON field %s (%T)", line, path, v)] = true
		}
	}
	for values := json.NewDecoder(strings.NewReader(output)); ; {
		var v any
		if values.Decode(&v) != nil {
			return
		}
		add("", v)
	}
}

// script returns the lines of a file in testdata, without comments.
func script(t *testing.T, name string) []string {
	text, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(strings.Split(string(text), "\n"), func(line string) bool { return line == "" || line[0] == '#' })
}

// startSingle starts a secured cluster of one member. It returns the place of its administrator, and the URL of its
// metrics.
func startSingle(p place, program string) (_ place, m *member, metrics string) {
	m, metrics = p.newMember("n1"), "127.0.0.1:"+freePort()
	m.start(program, "-bootstrap -secure -metrics-addr "+metrics)
	return administrator(p, program, m), m, "http://" + metrics + "/metrics"
}

// administrator adds one to the new secured cluster of a member, and returns the place with its credentials.
func administrator(p place, program string, m *member) place {
	p = p.with("KV_ADDR="+m.address, "KV_CREDENTIALS="+m.name+"/member.pem")
	p.await("the first leader", func() bool { return p.run(program, "user list").code == 0 })
	p.ask(program, "user add boss -admin -out boss.pem")
	return p.with("KV_CREDENTIALS=boss.pem")
}

// lacksCommand reports whether a line has failed because its command came with a later release than the program.
func lacksCommand(p place, program, line string, r result) bool {
	return r.code == 2 && p.run(program, strings.Fields(line)[0]+" -h").code != 0
}

func TestPlainOutput(t *testing.T) {
	compare(t, func(p place, program string, f facts) {
		p, m, _ := startSingle(p, program)
		defer m.stop()
		for i, line := range script(p.t, "keys.txt") {
			r := p.run(program, line)
			if lacksCommand(p, program, line, r) {
				continue
			}
			f[fmt.Sprintf("command %d of keys.txt, `%s`, prints %q with exit code %d", i+1, line, r.out, r.code)] = true
		}
	})
}

var (
	metricType  = regexp.MustCompile(`(?m)^# TYPE (kv_\w+) (\w+)$`)
	metricLabel = regexp.MustCompile(`(?m)^(kv_\w+)\{(.*)\}`)
)

func TestJSONAndMetrics(t *testing.T) {
	compare(t, func(p place, program string, f facts) {
		p, m, url := startSingle(p, program)
		defer m.stop()
		for _, line := range slices.Concat(script(p.t, "keys.txt"), script(p.t, "node.txt")) {
			r := p.run(program, line+" -o json")
			if lacksCommand(p, program, line, r) {
				continue
			}
			f.addJSON(line, r.out)
			f.addJSON(line, r.err)
			f[fmt.Sprintf("`%s -o json` has exit code %d", line, r.code)] = true
		}
		resp, err := http.Get(url)
		if err != nil {
			p.t.Fatal(err)
		}
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		if err != nil || !metricType.Match(text) {
			p.t.Fatalf("no metrics: %s, %v", text, err)
		}
		for _, m := range metricType.FindAllStringSubmatch(string(text), -1) {
			f[fmt.Sprintf("there is a %s %s", m[2], m[1])] = true
		}
		for _, m := range metricLabel.FindAllStringSubmatch(string(text), -1) {
			for label := range strings.SplitSeq(m[2], ",") {
				if name, _, _ := strings.Cut(label, "="); name == "version" || name == "cluster_id" {
					label = name // the value differs between the two programs
				}
				f[fmt.Sprintf("the metric %s has the label %s", m[1], label)] = true
			}
		}
	})
}

func TestJSONOfPlayground(t *testing.T) {
	compare(t, func(p place, program string, f facts) {
		lines := script(p.t, "playground.txt")
		var text strings.Builder
		for i, line := range lines {
			fmt.Fprintf(&text, "echo @%d\n%s\n", i, line)
		}
		if err := os.WriteFile(filepath.Join(p.dir, "script.kv"), []byte(text.String()), 0o600); err != nil {
			p.t.Fatal(err)
		}
		r := p.run(program, "playground -free-ports -heartbeat 500ms -o json -k -echo never -f script.kv")
		answers := regexp.MustCompile(`(?m)^"?@\d+"?$`).Split(r.out, -1)[1:]
		if len(answers) != len(lines) {
			p.t.Fatalf("%d answers to %d commands:\n%s%s", len(answers), len(lines), r.out, r.err)
		}
		for i, line := range lines {
			f.addJSON(line, answers[i])
		}
	})
}

// A new release may have commands that the scripts lack.
func TestScriptsHaveAllCommands(t *testing.T) { forEachRelease(t, testScriptsHaveAllCommands) }

func testScriptsHaveAllCommands(t *testing.T, release, _ string) {
	lines := slices.Concat(script(t, "keys.txt"), script(t, "node.txt"), script(t, "playground.txt"))
	// These have no answer of their own, or need a person, another node or etcd.
	lines = append(lines, "node", "repl", "playground", "recover", "completion", "edit", "join", "web", "every", "source", "exit", "echo",
		"clear", "migrate")
	for _, command := range commandsOf(newPlace(t), release) {
		if !slices.ContainsFunc(lines, func(line string) bool { return strings.HasPrefix(line+" ", command+" ") }) {
			t.Errorf("no script in testdata runs `%s`", command)
		}
	}
}
