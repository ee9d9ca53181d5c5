// Site writes the playground for a browser tab as static files. `make site` runs it in the root of the repository.
//
//	go run ./cmd/internal/site DIRECTORY
//
// index.html loads the program from a file beside it. kv.html has the program in it, and also works without a server.
// A directory has the styles and scripts of index.html once more, for a server whose Content-Security-Policy forbids
// those inside a page. Both pages contain the text of NOTICES.txt, because people pass them on without that file.
package main

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("usage: site DIRECTORY")
	}
	if err := writeSite(os.Args[1]); err != nil {
		log.Fatal(err)
	}
}

const (
	tabPackage = "./cmd/tab"
	// tagsFlag leaves out gRPC's debug pages and the HTTP/2 of net/http, which nothing in a tab can use.
	tagsFlag = "-tags=grpcnotrace,nethttpomithttp2"
)

// hashedName matches the names of the program's file and of the directory with the scripts. The hash keeps a cache from
// mixing two builds. The program's name does not end in .gz, because some servers would then have the browser
// unpack it.
var hashedName = regexp.MustCompile(`^kv-[0-9a-f]{12}\.(bin|files)$`)

// nameOf returns a name that hashedName matches.
func nameOf(content []byte, extension string) string {
	hash := sha256.Sum256(content)
	return fmt.Sprintf("kv-%x.%s", hash[:6], extension)
}

// program is the WebAssembly module of the tab.
type program struct {
	compressed []byte // by gzip
	size       int    // before that
}

func writeSite(dir string) error {
	p, err := compile()
	if err != nil {
		return err
	}
	source, err := openSources()
	if err != nil {
		return err
	}
	return writeFiles(dir, source, p)
}

func writeFiles(dir string, source *sources, p program) error {
	fallback := source.fallback()
	// Package fmt prints a map in the order of its keys.
	file, directory := nameOf(p.compressed, "bin"), nameOf(fmt.Append(nil, fallback), "files")+"/"
	files := map[string][]byte{
		file:          p.compressed,
		"index.html":  source.page(p, file, directory),
		"kv.html":     source.page(p, "", ""),
		"NOTICES.txt": []byte(source.notices),
	}
	for name, content := range fallback {
		files[directory+name] = []byte(content)
	}
	if source.err != nil {
		return source.err
	}
	err := errors.Join(os.MkdirAll(dir, 0o755), removeOldBuilds(dir), os.Mkdir(filepath.Join(dir, directory), 0o755))
	if err != nil {
		return err
	}
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o644); err != nil {
			return err
		}
	}
	return nil
}

func openSources() (*sources, error) {
	goRoot, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		return nil, fmt.Errorf("find the files of Go: %w", err)
	}
	wasmExec, err := os.ReadFile(filepath.Join(strings.TrimSpace(string(goRoot)), "lib/wasm/wasm_exec.js"))
	if err != nil {
		return nil, err
	}
	collect := exec.Command("go", "run", "./cmd/internal/notices", "-os=js", "-arch=wasm", tagsFlag, tabPackage)
	collect.Stderr = os.Stderr
	notices, err := collect.Output()
	if err != nil {
		return nil, fmt.Errorf("collect the licenses: %w", err)
	}
	return &sources{project: os.DirFS("."), wasmExec: string(wasmExec), notices: string(notices)}, nil
}

func removeOldBuilds(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if hashedName.MatchString(e.Name()) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
		}
	}
	return err
}

func compile() (program, error) {
	dir, err := os.MkdirTemp("", "kv-site")
	if err != nil {
		return program{}, err
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "kv.wasm")
	build := exec.Command("go", "build", "-trimpath", "-ldflags=-s -w", tagsFlag, "-o", file, tabPackage)
	build.Env, build.Stderr = append(os.Environ(), "GOOS=js", "GOARCH=wasm"), os.Stderr
	if err := build.Run(); err != nil {
		return program{}, fmt.Errorf("compile the program: %w", err)
	}
	module, err := os.ReadFile(file)
	if err != nil {
		return program{}, err
	}
	module, err = exportRegisters(module)
	if err != nil {
		return program{}, err
	}
	var compressed bytes.Buffer
	w, _ := gzip.NewWriterLevel(&compressed, gzip.BestCompression) // the level is valid
	_, err = w.Write(module)
	err = errors.Join(err, w.Close())
	return program{compressed.Bytes(), len(module)}, err
}
