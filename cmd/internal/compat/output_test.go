//go:build slow

package compat

import (
	"cmp"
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

// pairing has the programs of a client and of the member that it talks to.
type pairing struct{ client, member string }

// observer runs the programs of a pairing, and adds what is true of them to f.
type observer func(p place, with pairing, f facts)

// Some fields appear only with the right timing. So a break needs a mark if it occurs in each of up to three runs, and
// a mark is needless if its break occurs in none.
func TestOutput(t *testing.T) {
	release, current := programs(t)
	listed := marksOf(t, outputKinds)
	var always facts
	var complaints []string
	sometimes := facts{}
	for run := range 3 {
		broken := brokenOutput(t, release, current)
		if t.Failed() {
			return
		}
		if run == 0 {
			always = broken
		}
		maps.Copy(sometimes, broken)
		maps.DeleteFunc(always, func(fact, _ string) bool { return broken[fact] == "" })
		complaints = slices.Concat(unlisted(listed, always), needless(listed, sometimes))
		if len(complaints) == 0 {
			return
		}
	}
	for _, complaint := range complaints {
		t.Error(complaint)
	}
}

// observation has the facts that one observer has found for each pairing. The last two are nil without a client.
type observation struct{ before, after, oldClient, newClient facts }

// brokenOutput runs all observers at once, and returns the facts about the release that this version breaks.
func brokenOutput(t *testing.T, release, current string) facts {
	plain := observation{facts{}, facts{}, facts{}, facts{}}
	inJSON := observation{facts{}, facts{}, facts{}, facts{}}
	playground := observation{before: facts{}, after: facts{}}
	t.Run("observe", func(t *testing.T) {
		plain.start(t, "plain", observePlain, release, current)
		inJSON.start(t, "JSON", observeJSON, release, current)
		playground.start(t, "playground", observePlayground, release, current)
	})
	broken := plain.broken()
	maps.Copy(broken, inJSON.broken())
	maps.Copy(broken, playground.broken())
	return broken
}

// start fills the facts in parallel subtests.
func (o observation) start(t *testing.T, subject string, observe observer, release, current string) {
	run := func(name string, with pairing, f facts) {
		if f != nil {
			t.Run(subject+" of "+name, func(t *testing.T) { t.Parallel(); observe(newPlace(t), with, f) })
		}
	}
	run("the release", pairing{release, release}, o.before)
	run("this version", pairing{current, current}, o.after)
	run("an old client", pairing{release, current}, o.oldClient)
	run("a new client", pairing{current, release}, o.newClient)
}

func (o observation) broken() facts {
	broken := facts{}
	for fact, mark := range o.before {
		if o.after[fact] == "" {
			broken[fact] = mark
			continue
		}
		if o.oldClient != nil && o.oldClient[fact] == "" {
			broken[fact+" (lost for an old client with a new member)"] = mixedMark(mark)
		}
		if o.newClient != nil && o.newClient[fact] == "" {
			broken[fact+" (lost for a new client with an old member)"] = mixedMark(mark)
		}
	}
	return broken
}

func TestMixedBreaksAreFound(t *testing.T) {
	got := observation{
		before:    facts{"kept": "exit:get", "lost": "exit:put", "old": "json:list.key", "new": "plain:txn"},
		after:     facts{"kept": "exit:get", "old": "json:list.key", "new": "plain:txn"},
		oldClient: facts{"kept": "exit:get", "new": "plain:txn"},
		newClient: facts{"kept": "exit:get", "old": "json:list.key"},
	}.broken()
	want := facts{
		"lost": "exit:put",
		"old (lost for an old client with a new member)": "mixed:list",
		"new (lost for a new client with an old member)": "mixed:txn",
	}
	if !maps.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// mixedMark returns the mark for a fact that only two different versions break together. It names only the command.
func mixedMark(mark string) string {
	_, name, _ := strings.Cut(mark, ":")
	command, _, _ := strings.Cut(name, ".")
	return "mixed:" + command
}

// markOf returns the mark of a kind for the command of a line.
func markOf(kind, line string) string { return kind + ":" + strings.Fields(line)[0] }

// addJSON adds the path and the type of each field in the JSON values of an output.
func (f facts) addJSON(line, output string) {
	var add func(path string, v any)
	add = func(path string, v any) {
		mark := markOf("json", line) + strings.ReplaceAll(path, "[]", "")
		switch v := v.(type) {
		case nil:
		case map[string]any:
			if strings.Contains(path, ".") {
				f[fmt.Sprintf("`%s` has the JSON object %s", line, path)] = mark
			}
			for name, field := range v {
				add(path+"."+name, field)
			}
		case []any:
			for _, element := range v {
				add(path+"[]", element)
			}
		default:
			f[fmt.Sprintf("`%s` has a JSON value at %s (%T)", line, cmp.Or(path, "the top"), v)] = mark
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
	isNoCommand := func(line string) bool { return line == "" || line[0] == '#' }
	return slices.DeleteFunc(strings.Split(string(text), "\n"), isNoCommand)
}

// startSingle starts a secured cluster of one member. It returns the place of its administrator, and the URL of its
// metrics.
func startSingle(p place, with pairing) (_ place, m *member, metrics string) {
	m, metrics = p.newMember("n1"), "127.0.0.1:"+freePort()
	m.start(with.member, "-bootstrap -secure -metrics-addr "+metrics)
	return administrator(p, with.client, m), m, "http://" + metrics + "/metrics"
}

// administrator adds one to the new secured cluster of a member, and returns the place with its credentials.
func administrator(p place, program string, m *member) place {
	p = p.with("KV_ADDR="+m.address, "KV_CREDENTIALS="+m.name+"/member.pem")
	p.await("the first leader", func() bool { return p.run(program, "user list").code == 0 })
	p.ask(program, "user add boss -admin -out boss.pem")
	return p.with("KV_CREDENTIALS=boss.pem")
}

func observePlain(p place, with pairing, f facts) {
	p, m, _ := startSingle(p, with)
	defer m.stop()
	for i, line := range script(p.t, "keys.txt") {
		r := p.run(with.client, line)
		command := fmt.Sprintf("command %d of keys.txt, `%s`,", i+1, line)
		f[fmt.Sprintf("%s prints %q", command, r.out)] = markOf("plain", line)
		f[fmt.Sprintf("%s has exit code %d", command, r.code)] = markOf("exit", line)
	}
}

var (
	metricType  = regexp.MustCompile(`(?m)^# TYPE (kv_\w+) (\w+)$`)
	metricLabel = regexp.MustCompile(`(?m)^(kv_\w+)\{(.*)\}`)
)

func observeJSON(p place, with pairing, f facts) {
	p, m, url := startSingle(p, with)
	defer m.stop()
	for _, line := range slices.Concat(script(p.t, "keys.txt"), script(p.t, "node.txt")) {
		r := p.run(with.client, line+" -o json")
		f.addJSON(line, r.out)
		f.addJSON(line, r.err)
		f[fmt.Sprintf("`%s -o json` has exit code %d", line, r.code)] = markOf("exit", line)
	}
	f.addMetrics(p.t, url)
}

// addMetrics adds the name, the type and the labels of each metric.
func (f facts) addMetrics(t *testing.T, url string) {
	resp, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil || !metricType.Match(text) {
		t.Fatalf("no metrics: %s, %v", text, err)
	}
	for _, m := range metricType.FindAllStringSubmatch(string(text), -1) {
		f[fmt.Sprintf("there is a %s %s", m[2], m[1])] = "metric:" + m[1]
	}
	for _, m := range metricLabel.FindAllStringSubmatch(string(text), -1) {
		for label := range strings.SplitSeq(m[2], ",") {
			if name, _, _ := strings.Cut(label, "="); name == "version" || name == "cluster_id" {
				label = name // the value differs between the two programs
			}
			f[fmt.Sprintf("the metric %s has the label %s", m[1], label)] = "metric:" + m[1]
		}
	}
}

func observePlayground(p place, with pairing, f facts) {
	lines := script(p.t, "playground.txt")
	var text strings.Builder
	for i, line := range lines {
		fmt.Fprintf(&text, "echo @@%d\n%s\n", i, line)
	}
	if err := os.WriteFile(filepath.Join(p.dir, "script.kv"), []byte(text.String()), 0o600); err != nil {
		p.t.Fatal(err)
	}
	r := p.run(with.client, "playground -free-ports -heartbeat 500ms -o json -k -echo never -f script.kv")
	answers := regexp.MustCompile(`(?m)^.*@@\d+.*$`).Split(r.out, -1)[1:]
	if len(answers) != len(lines) {
		p.t.Fatalf("%d answers to %d commands:\n%s%s", len(answers), len(lines), tail([]byte(r.out)), r.err)
	}
	for i, line := range lines {
		f.addJSON(line, answers[i])
	}
}

// A new release may have commands that the scripts lack.
func TestScriptsHaveAllCommands(t *testing.T) {
	release, _ := programs(t)
	lines := slices.Concat(script(t, "keys.txt"), script(t, "node.txt"), script(t, "playground.txt"))
	// These have no answer of their own, or need a person, another node or etcd.
	lines = append(lines, "node", "repl", "playground", "recover", "completion", "edit", "join", "web", "every",
		"source", "exit", "clear", "migrate")
	for _, command := range commandsOf(newPlace(t), release) {
		if !slices.ContainsFunc(lines, func(line string) bool { return strings.HasPrefix(line+" ", command+" ") }) {
			t.Errorf("no script in testdata runs `%s`", command)
		}
	}
}
