package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
)

// program is a main package, as it is built for one platform.
type program struct{ path, os, arch, tags string }

// notice is a file that has to be passed on with the code of a module.
type notice struct{ module, file, text string }

// module is a module of which a program links some packages.
type module struct {
	name     string // PATH@VERSION; kv itself has no version
	files    fs.FS
	packages []string // the directories of the linked packages in files
}

func (p program) notices() ([]notice, error) {
	modules, err := p.modules()
	if err != nil {
		return nil, err
	}
	var all []notice
	for _, m := range modules {
		notices, err := m.notices()
		if err != nil {
			return nil, err
		}
		all = append(all, notices...)
	}
	return all, nil
}

// modules returns the linked modules: kv itself, and then the others by name.
func (p program) modules() ([]*module, error) {
	list := exec.Command("go", "list", "-deps", "-json=ImportPath,Module", "-buildvcs=false", "-tags="+p.tags, p.path)
	list.Env, list.Stderr = append(os.Environ(), "GOOS="+p.os, "GOARCH="+p.arch, "CGO_ENABLED=0"), os.Stderr
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("list the packages of %s: %w", p.path, err)
	}
	modules := make(map[string]*module)
	for packages := json.NewDecoder(bytes.NewReader(out)); packages.More(); {
		var linked struct {
			ImportPath string
			Module     *struct{ Path, Version, Dir string }
		}
		if err := packages.Decode(&linked); err != nil {
			return nil, fmt.Errorf("read the output of go list: %w", err)
		}
		m := linked.Module
		if m == nil { // the standard library
			continue
		}
		name := strings.TrimSuffix(m.Path+"@"+m.Version, "@")
		if modules[name] == nil {
			modules[name] = &module{name: name, files: os.DirFS(m.Dir)}
		}
		dir := path.Join(".", strings.TrimPrefix(linked.ImportPath, m.Path))
		modules[name].packages = append(modules[name].packages, dir)
	}
	return slices.SortedFunc(maps.Values(modules), func(a, b *module) int {
		return cmp.Or(strings.Count(a.name, "@")-strings.Count(b.name, "@"), cmp.Compare(a.name, b.name))
	}), nil
}

var (
	licenseFile = regexp.MustCompile(`(?i)^((UN)?LICEN[CS]E|COPYING)\b`)
	noticeFile  = regexp.MustCompile(`(?i)^(NOTICES?|PATENTS|COPYRIGHT)\b`)
)

// notices returns the licenses and notices that apply to the linked packages.
func (m *module) notices() ([]notice, error) {
	var found []notice
	for _, dir := range m.directories() {
		entries, err := fs.ReadDir(m.files, dir)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", m.name, err)
		}
		for _, entry := range entries {
			isNotice := licenseFile.MatchString(entry.Name()) || noticeFile.MatchString(entry.Name())
			if !isNotice || entry.IsDir() || path.Ext(entry.Name()) == ".go" {
				continue
			}
			file := path.Join(dir, entry.Name())
			text, err := fs.ReadFile(m.files, file)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", m.name, err)
			}
			found = append(found, notice{m.name, file, string(text)})
		}
	}
	if !slices.ContainsFunc(found, func(n notice) bool { return licenseFile.MatchString(n.file) }) {
		return nil, fmt.Errorf("%s has no file LICENSE or COPYING; check that kv may distribute it", m.name)
	}
	return found, nil
}

// directories returns the directories of the linked packages, and all above them. The root of the module is not
// enough, because code that a module has copied from elsewhere has its own license beside it.
func (m *module) directories() []string {
	all := map[string]bool{".": true}
	for _, dir := range m.packages {
		for ; !all[dir]; dir = path.Dir(dir) {
			all[dir] = true
		}
	}
	return slices.Sorted(maps.Keys(all))
}
