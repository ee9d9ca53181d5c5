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
	"internal": {"proto"},
	"client":   {"proto", "internal"},
	"node":     {"proto", "internal"},
	"repl":     {"proto", "internal", "client", "node"},
	"cmd":      {"proto", "internal", "client", "node", "repl"},
	"examples": {"client", "node"},
}

// These packages start nodes for the tests of the shell.
const transcripts, truth = "kv/repl/shelltest/transcript", "kv/repl/shelltest/truth"

// worlds starts nodes for the tests of the client.
const worlds = "kv/client/internal/worldtest"

// clusters starts secured nodes for the tests of all layers, and gives them clients.
const clusters = "kv/node/nodetest/testcluster"

// restrictions say who may import what. A name that ends in "/..." stands for a package and all below it.
var restrictions = []struct {
	imported  string
	importers []string
	reason    string
}{
	{"github.com/hashicorp/raft", []string{
		"kv/node/consensus", "kv/node/replication", "kv/node/transport", "kv/node/storage", "kv/node/fsm/...",
		"kv/node/diag", "kv/node/playground",
	}, "only these packages have to know the library's traps"},
	{"google.golang.org/grpc/...",
		[]string{"kv/proto/...", "kv/internal/...", "kv/client/...", "kv/node/...", "kv/repl/load", transcripts, truth},
		"the shell reaches a cluster through the client"},
	{"go.etcd.io/...", []string{"kv/node/etcd", "kv/client/internal/etcd", transcripts},
		"etcd's API is translated at the edge"},
	{"github.com/prometheus/...", []string{"kv/node/metrics"}, "a program that embeds a node need not link Prometheus"},
	{"github.com/chzyer/readline", []string{"kv/repl/line"}, "the terminal is an argument"},
	{"github.com/fatih/color", []string{"kv/repl/..."}, "only the shell draws"},
	{"github.com/chromedp/...", []string{"kv/repl/shelltest/browse"}, "a browser is for tests"},
	{"kv/node", []string{"kv/node/metrics", "kv/node/playground", transcripts, truth, worlds, clusters, "kv/cmd/..."},
		"the parts of a member do not know the whole"},
	{"kv/node/consensus", []string{"kv/node", "kv/node/admin", "kv/node/members/...", "kv/node/server", "kv/node/diag"},
		"other parts get what they need of Raft as an argument"},
	{"kv/node/storage/nosync", []string{"kv/node/storage", "kv/node/nodetest/testsched"},
		"only a test may turn syncs off"},
	{"kv/node/nodetest/testsched", []string{transcripts, truth, worlds, clusters},
		"the clusters of other programs, also those of kvtest, sync and run in real time"},
	{clusters, nil, "it links testsched, so only test files may import it"},
	{"kv/node/server", []string{"kv/node", "kv/node/admin", "kv/node/members/...", "kv/node/etcd"},
		"the gate calls the parts, not the reverse"},
	{"kv/node/playground/...",
		[]string{"kv/node/playground/...", "kv/node/nodetest/...", "kv/repl/...", "kv/cmd/...", "kv/examples/...",
			worlds},
		"faults are injected from outside a node"},
	{"kv/repl", []string{"kv/repl/kvtest", "kv/cmd/..."},
		"commands do not know the shell that lists them"},
	{"kv/repl/line", []string{"kv/repl"}, "commands ask through command.Env, which also serves scripts and the page"},
}

// pure has the packages that must stay small, each with all that it may import of the project.
var pure = map[string][]string{
	"kv/client/mirror":    {"kv/client", "kv/internal/wait", "kv/proto/kverr"},
	"kv/node/fsm":         {"kv/node/planted", "kv/proto/kv/v1", "kv/proto/wire"},
	"kv/node/replication": {"kv/node/clock", "kv/node/speed", "kv/internal/wait", "kv/proto/kv/v1", "kv/proto/kverr"},
	"kv/repl/line":        {"kv/internal/...", "kv/repl/job"},
	"kv/repl/lessons/judge": {
		"kv/client", "kv/proto/fault", "kv/repl/command", "kv/repl/lessons/lessonfile", "kv/repl/print",
	},
	"kv/repl/syntax": {"kv/internal/words"},
}

// independent says what a package must not need, not even through other packages.
var independent = []struct {
	packages, of []string
	reason       string
}{
	{[]string{"kv/repl/print", "kv/repl/state", "kv/repl/background", "kv/cmd/kv/internal/profile"},
		[]string{"kv/node/...", "kv/repl/command", "kv/repl/job"},
		"answers and settings need no server and run nothing"},
	{[]string{"kv/repl/command", "kv/repl/script"}, []string{"kv/repl/lab", "kv/repl/lessons/..."},
		"the interpreter does not know the classroom"},
	{[]string{"kv/repl/builtin/..."},
		[]string{"kv/repl/lessons", "kv/repl/lessons/lessonfile", "kv/repl/lessons/judge"},
		"`arrange` shares only package fresh with the lessons"},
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

// programPackage returns the package of the program kv.
func programPackage(t *testing.T) goPackage {
	t.Helper()
	all := packages(t)
	return all[slices.IndexFunc(all, func(p goPackage) bool { return p.ImportPath == "kv/cmd/kv" })]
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

func TestIndependentPackages(t *testing.T) {
	t.Parallel()
	for _, p := range packages(t) {
		for _, rule := range independent {
			i := slices.IndexFunc(p.Deps, func(path string) bool { return within(path, rule.of...) })
			if i >= 0 && within(p.ImportPath, rule.packages...) {
				t.Errorf("%s may not depend on %s: %s", p.ImportPath, p.Deps[i], rule.reason)
			}
		}
	}
}

func TestFoldersAreNamedForSubjects(t *testing.T) {
	t.Parallel()
	for _, p := range packages(t) {
		if within(p.ImportPath, "kv/node/internal/...", "kv/repl/internal/...") {
			t.Errorf("%s belongs in the folder of its subject; see docs/architecture.md", p.ImportPath)
		}
	}
}

func TestProtoHoldsOnlyTheAPI(t *testing.T) {
	t.Parallel()
	api := []string{"kv/proto/kv/v1", "kv/proto/kverr", "kv/proto/fault", "kv/proto/wire"}
	for _, p := range packages(t) {
		if within(p.ImportPath, "kv/proto/...") && !slices.Contains(api, p.ImportPath) {
			t.Errorf("%s is no part of the API; what the client and the node share belongs in internal", p.ImportPath)
		}
	}
}

// isTestSupport reports whether a package lies in a folder whose name ends in "test".
func isTestSupport(path string) bool {
	return strings.HasPrefix(path, "kv/") && strings.Contains(path+"/", "test/")
}

func TestSupportForTestsIsKnownByItsPath(t *testing.T) {
	t.Parallel()
	const memnet = "kv/node/playground/memnet" // the playground in a browser tab runs on it
	linked := programPackage(t).Deps
	for _, p := range packages(t) {
		isPart := within(p.ImportPath, "kv/node/...", "kv/repl/...", "kv/internal/...") && p.ImportPath != memnet
		if isPart && !isTestSupport(p.ImportPath) && !slices.Contains(linked, p.ImportPath) {
			t.Errorf("the program does not import %s; support for tests belongs in nodetest or shelltest", p.ImportPath)
		}
	}
	for _, path := range linked {
		if isTestSupport(path) || path == memnet || path == "testing/synctest" {
			t.Errorf("the program imports %s", path)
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
	if !strings.HasPrefix(path, "kv/") {
		return ""
	}
	if isTestSupport(path) && !isTestSupport(importer) {
		return "it is support for tests"
	}
	if may, listed := pure[importer]; listed && !within(path, may...) {
		return "it must stay small"
	}
	if importer == clusters && path == "kv/client" {
		return ""
	}
	from, to := layerOf(importer), layerOf(path)
	if from != to && !slices.Contains(layers[from], to) && importer != worlds {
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
	for _, p := range packages(t) {
		for _, path := range p.Imports {
			hasCommands := within(p.ImportPath, "kv/repl/builtin/...", "kv/repl/lessons")
			if hasCommands && slices.Contains([]string{"os", "os/exec", "net", "net/http"}, path) {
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
		if !within(p.ImportPath, "kv/node/...", "kv/client/...", "kv/internal/...", "kv/proto/...") {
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

func TestProgramFolderHoldsOnlyTheProgram(t *testing.T) {
	t.Parallel()
	linked := programPackage(t).Deps
	for _, p := range packages(t) {
		if strings.HasPrefix(p.ImportPath, "kv/cmd/kv/") && !slices.Contains(linked, p.ImportPath) {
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
