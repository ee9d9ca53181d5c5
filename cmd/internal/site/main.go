// Site writes the playground for a browser tab as static files. `make site` runs it in the root of the repository.
//
//	go run ./cmd/internal/site DIRECTORY
//
// index.html loads the program from a file beside it. kv.html has the program in it, and also works without a server.
// Both pages contain the text of NOTICES.txt, because people pass them on without that file.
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

// programPattern matches the name of the program's file. A hash in the name keeps a cache from mixing two builds. The
// name does not end in .gz, because some servers would then have the browser unpack it.
const programPattern = "kv-*.bin"

func writeSite(dir string) error {
	program, err := compile()
	if err != nil {
		return err
	}
	source, err := openSources()
	if err != nil {
		return err
	}
	hash := sha256.Sum256(program)
	name := strings.Replace(programPattern, "*", fmt.Sprintf("%x", hash[:6]), 1)
	files := map[string][]byte{
		name:          program,
		"index.html":  source.page(program, name),
		"kv.html":     source.page(program, ""),
		"NOTICES.txt": []byte(source.notices),
	}
	if err := errors.Join(source.err, os.MkdirAll(dir, 0o755), removeOldPrograms(dir)); err != nil {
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

func removeOldPrograms(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if isProgram, _ := filepath.Match(programPattern, e.Name()); isProgram { // the pattern is valid
			err = errors.Join(err, os.Remove(filepath.Join(dir, e.Name())))
		}
	}
	return err
}

// compile returns the program as WebAssembly, compressed by gzip.
func compile() ([]byte, error) {
	dir, err := os.MkdirTemp("", "kv-site")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "kv.wasm")
	build := exec.Command("go", "build", "-trimpath", "-ldflags=-s -w", tagsFlag, "-o", file, tabPackage)
	build.Env, build.Stderr = append(os.Environ(), "GOOS=js", "GOARCH=wasm"), os.Stderr
	if err := build.Run(); err != nil {
		return nil, fmt.Errorf("compile the program: %w", err)
	}
	program, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var compressed bytes.Buffer
	w, _ := gzip.NewWriterLevel(&compressed, gzip.BestCompression) // the level is valid
	_, err = w.Write(program)
	err = errors.Join(err, w.Close())
	return compressed.Bytes(), err
}
