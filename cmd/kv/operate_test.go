package main

import (
	"cmp"
	"flag"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"
)

// The deployment files and their page of the manual use only commands, flags and variables that kv has.
func TestDeploymentFiles(t *testing.T) {
	t.Parallel()
	const page = "../../" + servicesPage
	settings := map[string]string{"HOST": "10.0.0.1", "BACKUP_DIR": "b", "BACKUPS": "7", "COMPOSE_PROJECT_NAME": "kv"}
	for _, c := range []struct {
		file, pattern string
		check         func(t *testing.T, words []string)
	}{
		{"kv.service", `^ExecStart=\S+/kv (.*)`, checkCommandLine},
		{"kv.service", `^Environment=(.*=\S.*)`, checkVariables}, // the empty ones are for ExecStart
		{"kv-backup.service", `^ExecStart=\S+/kv (.*)`, checkCommandLine},
		{"Dockerfile", `^ENV (.*)`, checkVariables},
		{"compose.yaml", `command: >-\n(.*\n.*)`, checkCommandLine},
		{"compose.yaml", `test: \[CMD, kv, (.*)\]`, checkCommandLine},
		{"compose.yaml", `^ +([A-Z_]+):`, checkVariables},
		{"compose.peers.yaml", `command: >-\n(.*\n.*)`, checkCommandLine},
		{"compose.peers.yaml", `^ +([A-Z_]+):`, checkVariables},
		{page, `^docker run .* kv ((?:node|playground).*)`, checkCommandLine},
		{page, `docker (?:compose )?exec (?:-T )?\w+ kv ([^)<>\x60\n]*)`, checkCommandLine},
		{page, `(?:FIRST_START|KV_FLAGS)=([^'\n]*)'`, checkNodeFlags},
		{page, `\b(KV_(?:PEERS|SECRET_FILE|TOKEN)|NODE_ID|DATA_DIR)=`, checkVariables},
	} {
		t.Run(c.file, func(t *testing.T) {
			text, err := os.ReadFile("../../examples/operate/" + c.file)
			must(t, err)
			matches := regexp.MustCompile("(?m)"+c.pattern).FindAllStringSubmatch(string(text), -1)
			if len(matches) == 0 {
				t.Fatalf("no line matches %s", c.pattern)
			}
			for _, match := range matches {
				line := os.Expand(match[1], func(variable string) string {
					_, fallback, _ := strings.Cut(variable, ":-")
					return cmp.Or(settings[variable], fallback)
				})
				c.check(t, strings.Fields(strings.ReplaceAll(line, ", ", " ")))
			}
		})
	}
}

// Podman has no default registry.
func TestBaseImagesNameTheirRegistry(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../examples/operate/Dockerfile")
	must(t, err)
	stages := regexp.MustCompile(`(?mi)^FROM (?:--\S+ )*(\S+)(?: AS (\S+))?`).FindAllStringSubmatch(string(text), -1)
	if len(stages) == 0 {
		t.Fatal("the Dockerfile has no FROM")
	}
	local := map[string]bool{"scratch": true}
	for _, stage := range stages {
		image, name := stage[1], stage[2]
		host, _, hasPath := strings.Cut(image, "/")
		hasRegistry := hasPath && strings.Contains(host, ".")
		if !hasRegistry && !local[image] {
			t.Errorf("the image %s names no registry, so podman cannot pull it", image)
		}
		local[name] = true
	}
}

// composeService is a service of compose.yaml, with the settings that it inherits.
type composeService struct {
	Command         string
	StopGracePeriod time.Duration `yaml:"stop_grace_period"`
	Logging         struct {
		Driver  string
		Options map[string]string
	}
}

func composeServices(t *testing.T) map[string]composeService {
	text, err := os.ReadFile("../../examples/operate/compose.yaml")
	must(t, err)
	var file struct{ Services map[string]composeService }
	must(t, yaml.Unmarshal(text, &file))
	if len(file.Services) == 0 {
		t.Fatal("compose.yaml has no services")
	}
	return file.Services
}

// Without a grace period, podman may kill a member at once.
func TestComposeGivesEachMemberTimeToStop(t *testing.T) {
	t.Parallel()
	const closing = 3 * time.Second // how long Node.Stop may take after -stop-timeout
	for name, service := range composeServices(t) {
		var set flag.FlagSet
		var flags nodeFlags
		flags.define(&set)
		words := strings.Fields(os.Expand(service.Command, func(string) string { return "" }))
		must(t, set.Parse(words[1:]))
		if needed := flags.stopTimeout + closing; service.StopGracePeriod <= needed {
			t.Errorf("%s is killed after %v, but may need %v to stop", name, service.StopGracePeriod, needed)
		}
	}
}

// Docker's driver "local" would bound the log by itself, but podman does not have it.
func TestComposeBoundsTheLogOfEachMember(t *testing.T) {
	t.Parallel()
	for name, service := range composeServices(t) {
		if log := service.Logging; log.Driver != "json-file" || log.Options["max-size"] == "" {
			t.Errorf("%s logs with %+v, but needs the driver json-file with a max-size", name, log)
		}
	}
}

// The chart's templates have one argument on each line. `make kubernetes` runs them, but CI does not.
func TestChartArguments(t *testing.T) {
	t.Parallel()
	expand := strings.NewReplacer(
		`{{ .Values.quota }}`, "1GiB",
		`{{ int .Values.backup.keep }}`, "7",
		`{{ print "-from=/backups/" . | quote }}`, "-from=a.kv",
	)
	for file, name := range map[string]string{"statefulset.yaml": "node", "init.yaml": "init", "backup.yaml": "backup"} {
		text, err := os.ReadFile("../../examples/operate/templates/" + file)
		must(t, err)
		template := regexp.MustCompile(`\{\{ .*? \}\}`).ReplaceAllString(expand.Replace(string(text)), "kv")
		words := []string{name}
		for _, match := range regexp.MustCompile(`(?m)^ +- (-\S+)`).FindAllStringSubmatch(template, -1) {
			words = append(words, match[1])
		}
		if len(words) == 1 || !strings.Contains(template, "- "+name+"\n") {
			t.Errorf("%s does not run kv %s with flags", file, name)
		}
		checkCommandLine(t, words)
	}
}

// The examples use no port that a node, Prometheus (9090) or its exporters (9100 to 9999) have by default, and no name
// that changes with the host's.
func TestDeploymentDefaults(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]string{"kv.service": "-metrics-addr :8180", "prometheus.yml": "--web.listen-address="} {
		text, err := os.ReadFile("../../examples/operate/" + file)
		must(t, err)
		if taken := regexp.MustCompile(`:9\d\d\d\b|%[lH]`).Find(text); taken != nil || !strings.Contains(string(text), want) {
			t.Errorf("%s has %q, or lacks %q", file, taken, want)
		}
	}
}

// checkCommandLine appends -help, so that kv parses all flags before it but runs nothing. Beside arguments,
// -help is refused only once kv has come that far.
func checkCommandLine(t *testing.T, words []string) {
	if r := call(t, "", append(words, "-help")...); r.code != 0 && !strings.Contains(r.err, "ask for help") {
		t.Errorf("kv %s: %s", strings.Join(words, " "), r.err)
	}
}

func checkNodeFlags(t *testing.T, words []string) {
	checkCommandLine(t, append([]string{"node"}, words...))
}

// checkVariables checks that the help of a flag of a node or a client names each variable.
func checkVariables(t *testing.T, assignments []string) {
	var help string
	var nodeSet, clientSet flag.FlagSet
	streams{}.node().New(&nodeSet)
	new(connection).flags(&clientSet)
	collect := func(f *flag.Flag) { help += f.Usage + "\n" }
	nodeSet.VisitAll(collect)
	clientSet.VisitAll(collect)
	for _, assignment := range assignments {
		name, _, _ := strings.Cut(assignment, "=")
		if !regexp.MustCompile(`\$` + name + `\b`).MatchString(help) {
			t.Errorf("no flag's help names $%s", name)
		}
	}
}
