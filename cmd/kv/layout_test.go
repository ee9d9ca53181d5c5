package main

import (
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

// layers has the top-level folders, each with the others that it may import.
var layers = map[string][]string{
	"proto":    {},
	"client":   {"proto"},
	"node":     {"proto"},
	"repl":     {"proto", "client", "node"},
	"cmd":      {"proto", "client", "node", "repl"},
	"examples": {"client", "node"},
}

// exceptions are the imports that go against the layers.
var exceptions = map[string]string{
	"kv/client/etcdtest": "kv/client", // it serves tests of the client and the shell
}

// These packages start nodes for the tests of the shell.
const transcripts, truth = "kv/repl/shelltest/transcript", "kv/repl/shelltest/truth"

// restrictions say who may import what. A name that ends in "/..." stands for a package and all below it.
var restrictions = []struct {
	imported  string
	importers []string
	reason    string
}{
	{"github.com/hashicorp/raft", []string{
		"kv/node/consensus", "kv/node/replication", "kv/node/transport", "kv/node/storage", "kv/node/fsm/...", "kv/node/diag",
		"kv/node/playground",
	}, "only these packages have to know the library's traps"},
	{"google.golang.org/grpc/...",
		[]string{"kv/proto/...", "kv/client/...", "kv/node/...", "kv/repl/load", transcripts, truth},
		"the shell reaches a cluster through the client"},
	{"go.etcd.io/...", []string{"kv/node/etcd", "kv/client/internal/etcd", "kv/repl/shelltest/transcript"},
		"etcd's API is translated at the edge"},
	{"github.com/prometheus/...", []string{"kv/node/metrics"}, "a program that embeds a node need not link Prometheus"},
	{"github.com/chzyer/readline", []string{"kv/repl/line"}, "the terminal is an argument"},
	{"github.com/fatih/color", []string{"kv/repl/..."}, "only the shell draws"},
	{"github.com/chromedp/...", []string{"kv/repl/shelltest/browse"}, "a browser is for tests"},
	{"kv/node", []string{"kv/node/metrics", "kv/node/playground", transcripts, truth, "kv/cmd/..."},
		"the parts of a member do not know the whole"},
	{"kv/node/consensus", []string{"kv/node", "kv/node/internal/...", "kv/node/server", "kv/node/diag"},
		"other parts get what they need of Raft as an argument"},
	{"kv/node/storage/nosync", []string{"kv/node/storage", "kv/node/nodetest/testsched"},
		"only a test may turn syncs off"},
	{"kv/node/internal/nodetest/...", []string{"kv/node/storage", "kv/node/nodetest/testsched"}, "it is support for tests"},
	{"kv/repl/internal/shelltest/...", []string{"kv/repl/internal/shelltest/..."}, "it is support for tests"},
	{"kv/node/nodetest/testsched", []string{transcripts, truth},
		"the clusters of other programs, also those of kvtest, sync and run in real time"},
	{"kv/node/server", []string{"kv/node", "kv/node/internal/...", "kv/node/etcd"}, "the gate calls the parts, not the reverse"},
	{"kv/node/playground/...", []string{"kv/node/playground/...", "kv/repl/...", "kv/cmd/...", "kv/examples/..."},
		"faults are injected from outside a node"},
	{"kv/repl", []string{"kv/repl/kvtest", "kv/cmd/..."},
		"commands do not know the shell that lists them"},
	{"kv/repl/line", []string{"kv/repl"}, "commands ask through command.Env, which also serves scripts and the page"},
}

// pure has the packages that must stay small, each with all that it may import of the project.
var pure = map[string][]string{
	"kv/node/fsm": {"kv/node/planted", "kv/proto/kv/v1", "kv/proto/wire"},
	"kv/node/replication": {
		"kv/node/clock", "kv/internal/wait", "kv/node/speed", "kv/node/speed",
		"kv/proto/kv/v1", "kv/proto/kverr",
	},
	"kv/repl/line": {"kv/proto/...", "kv/repl/job"},
	"kv/repl/lessons/judge": {
		"kv/client", "kv/proto/fault", "kv/repl/command", "kv/repl/lessons/lessonfile", "kv/repl/print",
	},
	"kv/repl/syntax": {},
}

// basicTopics are the internal folders on which the others build. They import no other internal folder.
var basicTopics = []string{
	"kv/node/internal/timing/...",
	"kv/repl/internal/data/...", "kv/repl/internal/session/...", "kv/repl/internal/system/...",
}

type goPackage struct {
	ImportPath, Doc                        string
	Dir                                    string
	Imports, Deps, GoFiles, IgnoredGoFiles []string
	Standard                               bool
}

var listPackages = sync.OnceValues(func() ([]byte, error) {
	return exec.Command("go", "list", "-json=ImportPath,Doc,Dir,Imports,Deps,GoFiles,IgnoredGoFiles", "kv/...").Output()
})

func packages(t *testing.T) []goPackage {
	t.Helper()
	out, err := listPackages()
	if err != nil {
		t.Fatalf("list packages: %v", err)
	}
	var all []goPackage
	for dec := json.NewDecoder(strings.NewReader(string(out))); dec.More(); {
		var p goPackage
		if err := dec.Decode(&p); err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
	}
	return all
}

func TestLayout(t *testing.T) {
	t.Parallel()
	for _, p := range packages(t) {
		for _, path := range p.Imports {
			if reason := forbidden(p.ImportPath, path); reason != "" {
				t.Errorf("%s may not import %s: %s", p.ImportPath, path, reason)
			}
		}
	}
}

// topics has the entries of the two large internal folders. Each list must stay short enough to be read at a glance.
var topics = map[string][]string{
	"kv/node/internal/": {
		"members", "memnet", "nodetest", "prefill", "replication", "service", "timing",
		"lineage", "secret", // exported names have their types, so `make compat` forbids a move
	},
	"kv/repl/internal/": {"course", "data", "lang", "session", "shelltest", "system", "trouble"},
}

func TestInternalPackagesStandInTopics(t *testing.T) {
	t.Parallel()
	const mostTopics = 12
	for folder, names := range topics {
		if len(names) > mostTopics {
			t.Errorf("%s has %d entries, but may have only %d", folder, len(names), mostTopics)
		}
		for _, p := range packages(t) {
			below, isInside := strings.CutPrefix(p.ImportPath, folder)
			topic, _, _ := strings.Cut(below, "/")
			if isInside && !slices.Contains(names, topic) {
				t.Errorf("%s belongs in one of the folders %v", p.ImportPath, names)
			}
		}
	}
}

func TestInternalTestSupportIsKnownByItsPath(t *testing.T) {
	t.Parallel()
	all := packages(t)
	program := all[slices.IndexFunc(all, func(p goPackage) bool { return p.ImportPath == "kv/cmd/kv" })]
	product := append(program.Deps, "kv/node/playground/memnet") // the playground in a browser tab runs on memnet
	for _, p := range all {
		isInternal := within(p.ImportPath, "kv/node/internal/...", "kv/repl/internal/...")
		isSupport := within(p.ImportPath, "kv/node/internal/nodetest/...", "kv/repl/internal/shelltest/...")
		if isInternal && !isSupport && !slices.Contains(product, p.ImportPath) {
			t.Errorf("the program does not import %s; support for tests belongs in nodetest or shelltest", p.ImportPath)
		}
	}
}

// forbidden returns why importer may not import path, or "".
func forbidden(importer, path string) string {
	for _, r := range restrictions {
		if within(path, r.imported) && !within(importer, r.importers...) {
			return r.reason
		}
	}
	if !strings.HasPrefix(path, "kv/") || exceptions[importer] == path {
		return ""
	}
	if may, listed := pure[importer]; listed && !within(path, may...) {
		return "it must stay small"
	}
	for _, topic := range basicTopics {
		if within(importer, topic) && strings.Contains(path, "/internal/") && !within(path, topic) {
			return "the other internal folders build on this one"
		}
	}
	if from, to := layerOf(importer), layerOf(path); from != to && !slices.Contains(layers[from], to) {
		return "it is not in a layer below"
	}
	if layerOf(importer) == "repl" && layerOf(path) == "node" && !within(path, "kv/node/playground/...") &&
		!within(importer, transcripts, truth) {
		return "the shell knows nodes only through the client and the playground"
	}
	return ""
}

func layerOf(path string) string { return strings.Split(path, "/")[1] }

func within(path string, patterns ...string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		root, below := strings.CutSuffix(pattern, "/...")
		return path == root || below && strings.HasPrefix(path, root+"/")
	})
}

// TestCommandsUseTheHost: commands reach files, programs and the network through command.Host and
// the client only, so that an environment without a Host is safe.
func TestCommandsUseTheHost(t *testing.T) {
	t.Parallel()
	commands := []string{"kv/repl/builtin/keys", "kv/repl/builtin/users", "kv/repl/builtin/cluster", "kv/repl/builtin/trace", "kv/repl/builtin/faults", "kv/repl/builtin/chaos", "kv/repl/lessons"}
	for _, p := range packages(t) {
		for _, path := range p.Imports {
			if slices.Contains(commands, p.ImportPath) && slices.Contains([]string{"os", "os/exec", "net", "net/http"}, path) {
				t.Errorf("%s may not import %s", p.ImportPath, path)
			}
		}
	}
}

// opensSockets matches what listens, dials or asks DNS.
var opensSockets = regexp.MustCompile(`^(net\.(Dial.*|Listen|Listen(Config|Packet|TCP|UDP)|Lookup.*|Resolve.*|DefaultResolver)|` +
	`tls\.(Dial.*|Listen)|http\.(Get|Head|Post.*|ListenAndServe.*|(Default)?(Client|Transport))|` +
	`grpc\.(Dial|DialContext|NewClient)|(syscall|unix)\.Socket)$`)

// ownSockets are the files that may use something of opensSockets.
var ownSockets = map[string][]string{
	// The operating system's dial.Network.
	"kv/internal/dial/tcp.go": {"net.Listen", "net.Dialer", "net.DefaultResolver"},
	// They give gRPC a dialer that uses package dial.
	"kv/client/internal/route/pool.go": {"grpc.NewClient"},
	"kv/node/portcheck/clientport.go":  {"grpc.NewClient"},
	"kv/node/transport/conn.go":        {"grpc.NewClient"},
	// Its connection is in memory.
	"kv/node/server/relay.go": {"http.Transport"},
	// A playground reserves real ports unless it has a dial.Network.
	"kv/node/playground/ports.go":          {"net.ListenPacket"},
	"kv/node/playground/bindport_linux.go": {"unix.Socket"},
	"kv/node/playground/bindport_other.go": {"net.Listen"},
	// They serve tests of real processes.
	"kv/node/nodetest/slowlink/slowlink.go": {"net.Listen", "net.Dial"},
	"kv/client/etcdtest/etcdtest.go":        {"net.Listen"},
}

// TestSocketsComeFromDial: in a test with a network in memory, any other socket would reach a real port.
func TestSocketsComeFromDial(t *testing.T) {
	t.Parallel()
	for _, p := range packages(t) {
		if !within(p.ImportPath, "kv/node/...", "kv/client/...", "kv/proto/...") {
			continue
		}
		for _, name := range slices.Concat(p.GoFiles, p.IgnoredGoFiles) {
			if strings.HasSuffix(name, "_test.go") {
				continue
			}
			file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			must(t, err)
			for n := range ast.Preorder(file) {
				if s, ok := n.(*ast.SelectorExpr); ok {
					used, path := types.ExprString(s), p.ImportPath+"/"+name
					if _, qualified := s.X.(*ast.Ident); qualified && opensSockets.MatchString(used) && !slices.Contains(ownSockets[path], used) {
						t.Errorf("%s uses %s instead of package dial", path, used)
					}
				}
			}
		}
	}
}

func TestProgramHasNoTestCode(t *testing.T) {
	t.Parallel()
	all := packages(t)
	program := all[slices.IndexFunc(all, func(p goPackage) bool { return p.ImportPath == "kv/cmd/kv" })]
	for _, path := range []string{"kv/node/playground/memnet", "kv/node/nodetest/testsched", "testing/synctest"} {
		if slices.Contains(program.Deps, path) {
			t.Errorf("the program imports %s", path)
		}
	}
}

func TestProgramFolderHoldsOnlyTheProgram(t *testing.T) {
	t.Parallel()
	all := packages(t)
	program := all[slices.IndexFunc(all, func(p goPackage) bool { return p.ImportPath == "kv/cmd/kv" })]
	for _, p := range all {
		if strings.HasPrefix(p.ImportPath, "kv/cmd/kv/") && !slices.Contains(program.Deps, p.ImportPath) {
			t.Errorf("the program does not import %s; a tool belongs in cmd/internal", p.ImportPath)
		}
	}
}

func TestEveryPackageHasADoc(t *testing.T) {
	t.Parallel()
	for _, p := range packages(t) {
		if p.Doc == "" {
			t.Errorf("%s has no package comment", p.ImportPath)
		}
	}
}
