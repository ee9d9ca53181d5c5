package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// registrations are the places where current code hands over to old forms, as "FILE NAME". They are all that would
// have to change if the deprecated files were deleted.
var registrations = []string{
	// Commands, flags and syntax.
	"cmd/kv/completion.go answerOldScript",
	"cmd/kv/internal/target/target.go define",
	"cmd/kv/internal/target/target.go oldFlags",
	"cmd/kv/internal/target/target.go options",
	"cmd/kv/main.go addOldFlags",
	"cmd/kv/shell.go addConnect",
	"repl/chaos/chaos.go withOldForms",
	"repl/cluster/cluster.go withOldForms",
	"repl/keys/keys.go withOldForms",
	"repl/lessons/learn.go withOldForms",
	"repl/playground/playground.go withOldForms",
	"repl/script/session.go rewriteOld",
	"repl/script/session.go withOldCommands",
	"repl/trace/trace.go withOldForms",

	// Deprecated fields of exported structs.
	"client/events.go reasonOf",
	"client/txn.go listConfig",
	"node/open.go withoutDeprecated",
	"node/transport/config.go Observer",
	"node/transport/transport.go ownReplicator",

	// Requests of protocol 1.
	"node/server/server.go registerProtocol1",
	"node/server/server.go withProtocol1",
	"node/server/validate.go checkOldOp",
}

// TestOldFormsStayAtTheEdge: old code points to new code, never the reverse. Between packages, staticcheck sees to that.
func TestOldFormsStayAtTheEdge(t *testing.T) {
	t.Parallel()
	const root = "../.."
	packages := make(map[string]bool) // the directories with deprecated files
	must(t, filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && (d.Name() == "testdata" || d.Name() == ".git") {
			return filepath.SkipDir
		}
		if isDeprecated(name) {
			packages[filepath.Dir(name)] = true
		}
		return err
	}))
	found := make(map[string]bool)
	for dir := range packages {
		for _, use := range usesOfDeprecated(t, dir) {
			found[strings.TrimPrefix(use, root+"/")] = true
		}
	}
	for _, use := range slices.Sorted(maps.Keys(found)) {
		if !slices.Contains(registrations, use) {
			t.Errorf("%s: only a deprecated file declares this name", use)
		}
	}
	for _, use := range registrations {
		if !found[use] {
			t.Errorf("%s: there is no such registration", use)
		}
	}
}

func isDeprecated(file string) bool {
	matches, _ := path.Match("deprecated*.go", filepath.Base(file)) // the pattern is valid
	return matches
}

// usesOfDeprecated returns "FILE NAME" for each name in a current file of a package that a deprecated file declares.
func usesOfDeprecated(t *testing.T, dir string) (uses []string) {
	names, err := filepath.Glob(filepath.Join(dir, "*.go"))
	must(t, err)
	positions := token.NewFileSet()
	var files []*ast.File
	for _, name := range names {
		if !strings.HasSuffix(name, "_test.go") {
			file, err := parser.ParseFile(positions, name, nil, parser.SkipObjectResolution)
			must(t, err)
			files = append(files, file)
		}
	}
	// Without an importer the check is quick and has errors, but it resolves the package's own names.
	info := &types.Info{Uses: make(map[*ast.Ident]types.Object)}
	_, _ = (&types.Config{Error: func(error) {}}).Check(dir, positions, files, info)
	for name, declared := range info.Uses {
		file := positions.Position(name.Pos()).Filename
		if !isDeprecated(file) && isDeprecated(positions.Position(declared.Pos()).Filename) {
			uses = append(uses, filepath.ToSlash(file)+" "+name.Name)
		}
	}
	return uses
}
