//go:build slow

package compat

import (
	"bytes"
	"cmp"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The tests of this file are not parallel: their compilers would starve the clusters of the other tests.

// promised has the Go packages that are API, with the names that the manual shows. Nil stands for all exported names.
var promised = map[string][]string{
	"client": nil, "client/concurrency": nil, "client/backup": nil, "proto/kverr": nil, "proto/fault": nil,
	"client/mirror": nil, "repl/kvtest": nil,
	"node/playground": {
		"Open", "Config", "Config.Nodes", "Config.LikeEtcd", "Config.FreePorts",
		"Cluster", "Cluster.Addresses", "Cluster.Close",
	},
	"node": {
		"Open", "Config", "Config.DataDir", "Config.Bootstrap", "Config.KVListener", "Config.RaftListener",
		"Config.KVPort", "Config.RaftPort", "Node", "Node.KVAddress", "Node.Join", "Node.Stop",
	},
}

// releaseSource returns the directory with the source of the release.
func releaseSource(t *testing.T) string {
	dir := os.Getenv("KV_RELEASE_SOURCE")
	if dir == "" {
		t.Skip("run by make compat")
	}
	return dir
}

// execute runs a program in a directory, and returns its output. It must end with 0 or with one of some exit codes.
func execute(t *testing.T, dir string, args []string, codes ...int) string {
	t.Helper()
	var errs bytes.Buffer
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.Stderr = dir, &errs
	out, err := cmd.Output()
	if err != nil && !slices.Contains(codes, cmd.ProcessState.ExitCode()) {
		t.Fatalf("%s: %v\n%s%s", cmd, err, out, &errs)
	}
	return string(out)
}

// tool builds one of the project's tools, and returns its path.
func tool(t *testing.T, name string) string {
	return strings.TrimSpace(execute(t, repository, []string{"go", "tool", "-modfile=proto/tools/go.mod", "-n", name}))
}

func TestGoNames(t *testing.T) {
	source, broken := releaseSource(t), facts{}
	apidiff, old := tool(t, "apidiff"), filepath.Join(t.TempDir(), "api")
	for pkg := range promised {
		if _, err := os.Stat(filepath.Join(source, pkg)); os.IsNotExist(err) { // it is newer than the release
			continue
		}
		execute(t, source, []string{apidiff, "-w", old, "kv/" + pkg})
		deprecated := deprecatedNames(t, filepath.Join(source, pkg))
		for line := range strings.Lines(execute(t, repository, []string{apidiff, "-incompatible", old, "kv/" + pkg})) {
			line = strings.TrimSpace(strings.TrimPrefix(line, "- "))
			name := changedName(line)
			if isPromised(pkg, name) && !slices.Contains(deprecated, name) && !newNumber.MatchString(line) {
				broken["package "+pkg+" had what apidiff reports as "+line] = "go:" + path.Base(pkg) + "." + name
			}
		}
	}
	expectListed(t, goKinds, broken)
}

var (
	// newNumber is the change of a constant for a version or a format, which may change its value.
	newNumber = regexp.MustCompile(`^\w*(Version|Format): value changed from `)
	// notOfName is what a name in a line of apidiff has besides TYPE.NAME: parentheses, a star and an import path.
	notOfName = regexp.MustCompile(`[()*]|[\w.]+(/\w+)+\.`)
)

// changedName returns NAME or TYPE.NAME for a line of apidiff, such as "(*Client).Get: removed".
func changedName(line string) string {
	name, _, _ := strings.Cut(line, ": ")
	name, _, _ = strings.Cut(name, ", method set of ")
	return notOfName.ReplaceAllString(name, "")
}

func isPromised(pkg, name string) bool {
	if pkg == "repl/kvtest" && strings.HasPrefix(name, "Cluster.") { // it embeds the Cluster of the playground
		return name == "Cluster.Run" || name == "Cluster.Client" || isPromised("node/playground", name)
	}
	if promised[pkg] == nil {
		return token.IsExported(name) // apidiff also reports the fields of a private type in a signature
	}
	return slices.Contains(promised[pkg], name)
}

// deprecatedNames returns the names that the package in a directory marks as deprecated, as NAME or TYPE.NAME.
func deprecatedNames(t *testing.T, dir string) (names []string) {
	add := func(doc *ast.CommentGroup, prefix string, declared ...*ast.Ident) {
		for _, name := range declared {
			if strings.Contains(doc.Text(), "Deprecated:") {
				names = append(names, prefix+name.Name)
			}
		}
	}
	files, _ := filepath.Glob(filepath.Join(dir, "*.go"))
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		var group *ast.CommentGroup // of the declaration that the walk is in
		var typeName string
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncDecl:
				add(n.Doc, receiverOf(n), n.Name)
				return false
			case *ast.GenDecl:
				group = n.Doc
			case *ast.ValueSpec:
				add(cmp.Or(n.Doc, group), "", n.Names...)
			case *ast.TypeSpec:
				typeName = n.Name.Name
				add(cmp.Or(n.Doc, group), "", n.Name)
			case *ast.Field:
				add(n.Doc, typeName+".", n.Names...)
			}
			return true
		})
	}
	return names
}

// receiverOf returns "TYPE." for a method, and "" for a function.
func receiverOf(f *ast.FuncDecl) string {
	if f.Recv == nil {
		return ""
	}
	return strings.TrimPrefix(types.ExprString(f.Recv.List[0].Type), "*") + "."
}

func TestChangedName(t *testing.T) {
	for line, want := range map[string]string{
		"NewMutex: removed":                                                    "NewMutex",
		"Op.Limit: changed from int to int64":                                  "Op.Limit",
		"(*Client).Get: changed from func() to int":                            "Client.Get",
		"(*kv/node/playground.Cluster).Close, method set of *Cluster: removed": "Cluster.Close",
	} {
		if got := changedName(line); got != want {
			t.Errorf("%q has the name %q, want %q", line, got, want)
		}
	}
}

var quotedName = regexp.MustCompile(`"([\w.]+)"`)

// All services are compared, because the members of a rolling upgrade call each other, too.
func TestGRPC(t *testing.T) {
	const foundBreaks = 100 // the exit code of buf
	against, broken := filepath.Join(releaseSource(t), "proto"), facts{}
	args := []string{tool(t, "buf"), "breaking", "proto", "--against", against, "--error-format", "json"}
	for line := range strings.Lines(execute(t, repository, args, foundBreaks)) {
		var found struct{ Message string }
		if err := json.Unmarshal([]byte(line), &found); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		var names []string
		for _, name := range quotedName.FindAllStringSubmatch(found.Message, -1) {
			names = append(names, name[1])
		}
		broken["the API had what buf reports as: "+found.Message] = "grpc:" + strings.Join(names, ".")
	}
	expectListed(t, grpcKinds, broken)
}

// The tests of node/fsm tie each field of the log and of snapshots to a cluster version by the stored descriptors.
func TestDescriptorsAreStored(t *testing.T) {
	proto := filepath.Join(releaseSource(t), "proto")
	descriptors := execute(t, proto, []string{
		tool(t, "buf"), "build", "--as-file-descriptor-set", "--exclude-source-info",
		"--path", "kv/v1/snapshot.proto", "-o", "-",
	})
	files, _ := filepath.Glob(repository + "/node/fsm/testdata/*.binpb")
	for _, file := range files {
		if stored, _ := os.ReadFile(file); string(stored) == descriptors {
			return
		}
	}
	if err := os.WriteFile(repository+"/node/fsm/testdata/new.binpb", []byte(descriptors), 0o644); err != nil {
		t.Fatal(err)
	}
	t.Error("the release has new descriptors. Name node/fsm/testdata/new.binpb after the commit of the release, " +
		"and give it a row in releaseVersions")
}
