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

// allowed says what each package may import of the project and of the libraries
// that shape it. Every package is listed; a new one needs a row, and a thought.
var allowed = map[string][]string{
	// The shell: the frame, the commands, and what puts them together. The blank lines keep gofmt
	// from moving all rows when one changes.
	"kv/repl/command": {"kv/proto/dial", "kv/client", "kv/node/playground", "kv/repl/check", "kv/repl/syntax"},

	"kv/repl/print": {"kv/proto/kverr", "kv/repl/command", "kv/repl/syntax", "github.com/fatih/color", "github.com/mattn/go-runewidth"},

	"kv/repl/script": {"kv/repl/command", "kv/repl/print", "kv/repl/syntax", "github.com/fatih/color"},

	"kv/repl/ptytest": {"github.com/creack/pty", "github.com/hinshun/vt10x"},

	"kv/repl/internal/transcript": {"kv/node/etcd/etcdtest", "go.etcd.io/etcd/api/v3", grpcLib, "kv/node/memdir", "kv/node/testsched", "kv/client", "kv/repl/check", "kv/node", "kv/node/playground", "kv/repl/command", "kv/repl/print", "kv/repl/script"},

	"kv/repl/cluster": {"kv/client", "kv/proto/kverr", "kv/proto/pki", "kv/repl/command", "kv/repl/print", "github.com/fatih/color"},

	"kv/repl/trace": {"kv/client", "kv/proto/fault", "kv/proto/kv/v1", "kv/proto/kverr", "kv/repl/command", "kv/repl/print", "kv/repl/syntax", "github.com/fatih/color", "github.com/mattn/go-runewidth"},

	"kv/repl/users": {"kv/client", "kv/proto/pki", "kv/repl/command", "kv/repl/print"},

	"kv/repl": {"kv/repl/users", "kv/client", "kv/node/playground", "kv/repl/chaos", "kv/repl/check", "kv/repl/cluster", "kv/repl/command", "kv/repl/keys", "kv/repl/lessons", "kv/repl/line", "kv/repl/page", "kv/repl/playground", "kv/repl/print", "kv/repl/script", "kv/repl/syntax", "kv/repl/trace", "github.com/fatih/color"},

	"kv/cmd/kv": {"kv/proto/dial", "kv/proto/pki", "kv/client", "kv/client/backup", "kv/node", "kv/node/metrics", "kv/node/playground", "kv/proto/kverr", "kv/repl", "kv/repl/chaos", "kv/repl/page", "kv/repl/command", "kv/repl/load", "kv/repl/print", "kv/repl/script", "kv/repl/syntax", "github.com/gofrs/flock"},

	"kv/cmd/kv/internal/compat": {},

	"kv/node/playground/slowlink": {},

	"kv/repl/playground": {"kv/client", "kv/node/playground", "kv/node/playground/faultnet", "kv/repl/cluster", "kv/repl/command", "kv/repl/print", "kv/proto/fault"},

	"kv/repl/page": {"kv/client", "kv/node/playground", "kv/node/playground/faultnet", "kv/proto/kv/v1", "kv/repl/cluster", "kv/repl/command", "kv/repl/lessons", "kv/repl/print", "kv/repl/trace"},

	"kv/repl/chaos": {"kv/client", "kv/node/playground", "kv/proto/fault", "kv/repl/check", "kv/repl/command", "kv/repl/load", "kv/repl/print", "github.com/fatih/color"},

	"kv/repl/lessons": {"kv/client", "kv/node/playground", "kv/repl/command", "kv/repl/print", "kv/repl/script", "kv/repl/syntax", "github.com/fatih/color"},

	"kv/repl/internal/keyfile": {"kv/client/backup", "github.com/go-json-experiment/json", "go.yaml.in/yaml/v3"},

	"kv/repl/keys": {"kv/repl/internal/keyfile", "kv/client", "kv/client/backup", "kv/repl/check", "kv/repl/command", "kv/repl/print", "kv/repl/syntax"},

	"kv/proto/kv/v1": {grpcLib, "github.com/planetscale/vtprotobuf"},

	"kv/proto/kverr": {"kv/proto/kv/v1", grpcLib},

	"kv/proto/textfile": {},

	"kv/proto/pki": {"kv/proto/kverr", "kv/proto/owner"},

	"kv/proto/owner": {},

	"kv/proto/session": {"kv/proto/kv/v1", "kv/proto/kverr"},

	"kv/node/etcd/internal/lockpb": {grpcLib},

	"kv/node/etcd": {"kv/node/etcd/internal/lockpb", "kv/node/auth", "kv/node/connlimit", "kv/node/fsm", "kv/node/server", "kv/node/watch", "kv/proto/kv/v1", "kv/proto/kverr", "kv/proto/session", "kv/proto/wire", backoffLib, grpcLib, "go.etcd.io/etcd/api/v3", "google.golang.org/genproto/googleapis/api"},

	"kv/proto/dial": {"kv/proto/kverr", grpcLib},

	"kv/node/auth": {"kv/node/internal/lock", "kv/node/fsm", "kv/node/storage", "kv/proto/kv/v1", "kv/proto/kverr", "kv/proto/pki", grpcLib},

	"kv/proto/fault": {"kv/proto/kv/v1"},

	"kv/proto/wire": {"kv/proto/kv/v1", grpcLib},

	"kv/node/fsm": {"kv/node/planted", "kv/proto/kv/v1", "kv/proto/wire", raftLib, "github.com/tidwall/btree"},

	"kv/node/planted": {},

	"kv/node/storage": {"kv/node/internal/lock", "kv/proto/owner", "kv/node/latency", "kv/node/planted", raftLib, "github.com/gofrs/flock"},

	"kv/node/latency": {},

	"kv/node/metrics": {"kv/node", "kv/node/latency", "kv/proto/kv/v1", "github.com/prometheus/client_golang"},

	"kv/node/memdir": {},

	"kv/node/testsched": {"kv/node/internal/memnet", "kv/proto/dial", grpcLib},

	"kv/node/clock": {},

	"kv/node/connlimit": {"kv/proto/kverr", grpcLib},

	"kv/node/internal/pace": {},

	"kv/node/internal/beat": {},

	"kv/node/internal/lock": {},

	"kv/node/internal/explore": {},

	"kv/node/internal/memnet": {},

	"kv/node/transport": {"kv/node/internal/lock", "kv/proto/dial", "kv/node/internal/pace", "kv/node/auth", "kv/node/connlimit", "kv/proto/kv/v1", "kv/proto/kverr", "kv/proto/wire", "kv/node/clock", raftLib, grpcLib},

	"kv/node/consensus": {"kv/node/internal/lock", "kv/proto/dial", "kv/node/internal/beat", "kv/node/internal/pace", "kv/proto/kv/v1", "kv/proto/kverr", "kv/node/fsm", "kv/node/storage", "kv/node/clock", "kv/node/planted", "kv/node/transport", raftLib, grpcLib, "github.com/hashicorp/go-hclog"},

	"kv/node/server": {"kv/node/auth", "kv/node/connlimit", "kv/node/consensus", "kv/node/fsm", "kv/node/latency", "kv/proto/kv/v1", "kv/proto/kverr", "kv/proto/wire", grpcLib},

	"kv/client": {"kv/proto/dial", "kv/client/internal/etcd", "kv/proto/pki", "kv/proto/mux", "kv/client/internal/route", "kv/proto/fault", "kv/proto/kv/v1", "kv/proto/kverr", "kv/proto/wire", grpcLib, backoffLib},

	"kv/proto/mux": {"kv/proto/kv/v1", "kv/proto/kverr", "kv/proto/wire", grpcLib},

	"kv/client/internal/route": {"kv/client/internal/etcd", "kv/proto/session", "kv/proto/dial", "kv/proto/mux", "kv/proto/kv/v1", "kv/proto/kverr", "kv/proto/wire", grpcLib, backoffLib},

	"kv/client/internal/etcd": {"kv/proto/kv/v1", "kv/proto/kverr", grpcLib, "go.etcd.io/etcd/api/v3"},

	"kv/node/etcd/etcdtest": {"kv/client"},

	"kv/client/concurrency": {"kv/client", "kv/proto/kverr", backoffLib},

	"kv/client/backup": {"kv/client", "kv/proto/kverr"},

	"kv/repl/check": {"kv/client", "kv/proto/kverr", "github.com/anishathalye/porcupine"},

	"kv/node": {"kv/node/internal/lock", "kv/node/internal/beat", "kv/node/internal/pace",
		"kv/node/auth",
		"kv/proto/dial",
		"kv/proto/pki",
		"kv/node/connlimit",
		"kv/node/clock",
		"kv/node/compactor",
		"kv/node/consensus",
		"kv/node/diag", "kv/node/fsm",
		"kv/node/etcd",
		"kv/node/latency",
		"kv/node/lease",
		"kv/node/server",
		"kv/node/storage",
		"kv/node/transport",
		"kv/node/watch",
		"kv/proto/kv/v1",
		"kv/proto/kverr",
		"kv/proto/mux",
		backoffLib,
		grpcLib,
	},

	"kv/node/playground": {"kv/node/internal/lock", "kv/node", "kv/node/diag", "kv/node/storage", "kv/node/playground/faultdisk", "kv/node/playground/pause", "kv/node/playground/faultnet", "kv/proto/kverr", grpcLib, "kv/proto/kv/v1", "kv/proto/fault"},

	"kv/repl/load": {"kv/client", "kv/proto/kverr", "kv/repl/check", grpcLib, "github.com/HdrHistogram/hdrhistogram-go"},

	"kv/repl/syntax": {},

	"kv/repl/kvtest": {"kv/client", "kv/node/playground", "kv/repl"},

	"kv/repl/line": {"github.com/chzyer/readline", "github.com/mattn/go-runewidth"},

	"kv/repl/internal/browse": {"github.com/chromedp/cdproto/runtime", "github.com/chromedp/chromedp"},

	"kv/node/playground/faultnet": {"kv/proto/kv/v1", "kv/node/clock", grpcLib, "kv/proto/fault"},

	"kv/node/playground/faultdisk": {"kv/node/storage"},

	"kv/node/playground/pause": {"kv/proto/dial"},

	"kv/examples/internal/demo": {"kv/node/playground"},

	"kv/examples/config-watch": {"kv/client", "kv/examples/internal/demo"},

	"kv/examples/counter": {"kv/client", "kv/examples/internal/demo"},

	"kv/examples/leader-election": {"kv/client", "kv/client/concurrency", "kv/examples/internal/demo"},

	"kv/examples/lock": {"kv/client", "kv/client/concurrency", "kv/examples/internal/demo"},

	"kv/examples/queue": {"kv/client", "kv/examples/internal/demo"},

	"kv/examples/quickstart": {"kv/client", "kv/examples/internal/demo"},

	"kv/node/compactor": {"kv/node/fsm"},

	"kv/node/fsm/fsmtest": {"kv/node/fsm", "kv/proto/kv/v1", raftLib},

	"kv/node/diag": {raftLib, "kv/node/storage", "kv/node/consensus", "kv/proto/kv/v1", "kv/proto/kverr"},

	"kv/node/watch": {"kv/node/fsm", "kv/proto/kv/v1", "kv/proto/kverr"},

	"kv/node/lease": {"kv/node/auth", "github.com/tidwall/btree", "kv/node/fsm", "kv/proto/kv/v1", "kv/proto/kverr"},
}

const (
	raftLib    = "github.com/hashicorp/raft"
	grpcLib    = "google.golang.org/grpc"
	backoffLib = "github.com/cenkalti/backoff/v5"
)

// everywhere may be imported by all.
var everywhere = []string{"google.golang.org/protobuf", "golang.org/x", "kv/proto/textfile"}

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
		may, listed := allowed[p.ImportPath]
		if !listed {
			t.Errorf("%s has no row in the layout table", p.ImportPath)
			continue
		}
		for _, path := range p.Imports {
			if first, _, _ := strings.Cut(path, "/"); !strings.Contains(first, ".") && first != "kv" {
				continue // the standard library
			}
			if !within(path, may) && !within(path, everywhere) {
				t.Errorf("%s may not import %s", p.ImportPath, path)
			}
		}
	}
}

// within reports whether path is one of the packages or, outside the project,
// below one of them.
func within(path string, packages []string) bool {
	return slices.ContainsFunc(packages, func(p string) bool {
		return path == p || !strings.HasPrefix(p, "kv/") && strings.HasPrefix(path, p+"/")
	})
}

// TestCommandsUseTheHost: commands reach files, programs and the network through command.Host and
// the client only, so that an environment without a Host is safe.
func TestCommandsUseTheHost(t *testing.T) {
	t.Parallel()
	commands := []string{"kv/repl/keys", "kv/repl/users", "kv/repl/cluster", "kv/repl/trace", "kv/repl/playground", "kv/repl/chaos", "kv/repl/lessons"}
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
	"kv/proto/dial/tcp.go": {"net.Listen", "net.Dialer", "net.DefaultResolver"},
	// They give gRPC a dialer that uses package dial.
	"kv/client/internal/route/pool.go": {"grpc.NewClient"},
	"kv/node/join.go":                  {"grpc.NewClient"},
	"kv/node/transport/conn.go":        {"grpc.NewClient"},
	// A playground reserves real ports unless it has a dial.Network.
	"kv/node/playground/ports.go":          {"net.Listen", "net.ListenPacket"},
	"kv/node/playground/bindport_linux.go": {"unix.Socket"},
	"kv/node/playground/bindport_other.go": {"net.Listen"},
	// They serve tests of real processes.
	"kv/node/playground/slowlink/slowlink.go": {"net.Listen", "net.Dial"},
	"kv/node/etcd/etcdtest/etcdtest.go":       {"net.Listen"},
}

// TestSocketsComeFromDial: in a test with a network in memory, any other socket would reach a real port.
func TestSocketsComeFromDial(t *testing.T) {
	t.Parallel()
	for _, p := range packages(t) {
		if top := strings.Split(p.ImportPath, "/")[1]; !slices.Contains([]string{"node", "client", "proto"}, top) {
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
	for _, path := range []string{"kv/node/internal/memnet", "kv/node/testsched", "testing/synctest"} {
		if slices.Contains(program.Deps, path) {
			t.Errorf("the program imports %s", path)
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
