package main

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"text/template"
)

const (
	pageDir = "repl/page/web"
	tabDir  = "cmd/tab/web"

	// partSize is how many bytes of the program stand in one element of kv.html. The progress bar moves by parts.
	partSize = 256 << 10

	// policy lets the page load nothing but its own program.
	policy = "default-src 'none'; script-src 'unsafe-inline' 'wasm-unsafe-eval' data:; style-src 'unsafe-inline'; " +
		"worker-src blob:; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'"
)

// These files of tabDir run outside of the page's modules.
var (
	workerFiles = []string{"clock.js", "disk.js", "worker.js"}
	noticeFile  = "notice.js"
)

var (
	stylesheet     = regexp.MustCompile(`<link rel="stylesheet" href="([^"]+)"(.*)>`)
	relativeImport = regexp.MustCompile(`(?m)^((?:import|\}) .*')\.[./\w]*/(\w+\.js')$`)
	importOrExport = regexp.MustCompile(`(?m)^import .*\n|^export `)
)

// sources reads the files of the page. It collects its errors, so that the steps need not check each.
type sources struct {
	project  fs.FS
	wasmExec string // Go's wasm_exec.js, which has to be that of the compiler
	notices  string
	err      error
}

func (s *sources) note(err error) { s.err = errors.Join(s.err, err) }

// read returns a file with LF line endings, which the patterns above expect. An editor on Windows may save CRLF.
func (s *sources) read(dir, name string) string {
	content, err := fs.ReadFile(s.project, path.Join(dir, name))
	s.note(err)
	return strings.ReplaceAll(string(content), "\r\n", "\n")
}

// replace replaces a text that the live page must have once.
func (s *sources) replace(html, old, replacement string) string {
	if strings.Count(html, old) != 1 {
		s.note(fmt.Errorf("%s/index.html must have %q once", pageDir, old))
	}
	return strings.Replace(html, old, replacement, 1)
}

// page returns the live page with all its styles and scripts in it. It loads the program from a file, or has it in it
// if file is "".
func (s *sources) page(program []byte, file string) []byte {
	html := stylesheet.ReplaceAllStringFunc(s.read(pageDir, "index.html"), func(link string) string {
		found := stylesheet.FindStringSubmatch(link)
		return fmt.Sprintf("<style%s>\n%s</style>", found[2], s.read(pageDir, found[1]))
	})
	html = s.replace(html, `<script type="module" src="page.js"></script>`,
		"<style>\n"+s.read(tabDir, "tab.css")+"</style>")
	html = s.replace(html, "<title>kv</title>",
		`<meta http-equiv="Content-Security-Policy" content="`+policy+`">`+"\n<title>kv playground</title>")
	html = s.replace(html, "</aside>",
		`<button id="show-licenses" type="button" popovertarget="licenses">Licenses</button></aside>`)
	return []byte(s.replace(html, "</body>", s.additions(program, file)+"</body>"))
}

// additions returns what a tab adds at the end of the page.
func (s *sources) additions(program []byte, file string) string {
	var parts []string
	if file == "" {
		for part := range slices.Chunk(program, partSize) {
			parts = append(parts, base64.StdEncoding.EncodeToString(part))
		}
	}
	layout, err := template.New("tab.html").Parse(s.read(tabDir, "tab.html"))
	if err != nil {
		s.note(err)
		return ""
	}
	var html bytes.Buffer
	s.note(layout.Execute(&html, map[string]any{
		"Size": len(program), "Megabytes": (len(program) + 5e5) / 1e6, "File": file, "Parts": parts,
		"Notice": s.read(tabDir, noticeFile), "Worker": s.worker(), "ImportMap": s.importMap(), "Licenses": s.notices,
	}))
	return html.String()
}

// worker returns the script of the worker. It is a classic script, because a page from file:// cannot start a module as
// a worker.
func (s *sources) worker() string {
	script := s.wasmExec
	for _, name := range workerFiles {
		script += importOrExport.ReplaceAllString(s.read(tabDir, name), "")
	}
	return script
}

// importMap returns an import map that has all modules in it, each under the name of its file. A module of the tab
// replaces that of the page with the same name.
func (s *sources) importMap() string {
	modules := make(map[string]string)
	for _, dir := range []string{pageDir, tabDir} {
		entries, err := fs.ReadDir(s.project, dir)
		s.note(err)
		for _, e := range entries {
			name := e.Name()
			if path.Ext(name) != ".js" || name == noticeFile || slices.Contains(workerFiles, name) {
				continue
			}
			// A module from a data: URL cannot import by a relative path.
			code := relativeImport.ReplaceAllString(s.read(dir, name), "$1$2") + "//# sourceURL=" + name
			modules[name] = "data:text/javascript;base64," + base64.StdEncoding.EncodeToString([]byte(code))
		}
	}
	text, err := json.Marshal(map[string]any{"imports": modules})
	s.note(err)
	return string(text)
}
