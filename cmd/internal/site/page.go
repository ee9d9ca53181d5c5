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

	// policy lets the page load nothing but the files of its own site.
	policy = "default-src 'none'; script-src 'self' 'unsafe-inline' 'wasm-unsafe-eval' data:; " +
		"style-src 'self' 'unsafe-inline'; worker-src 'self' blob:; connect-src 'self'; img-src data:; " +
		"base-uri 'none'; form-action 'none'"
)

// These files of tabDir become two classic scripts, which run outside of the page's modules.
var (
	startFiles  = []string{"notice.js", "start.js"}
	workerFiles = []string{"checkpoints.js", "clock.js", "disk.js", "machine.js", "worker.js"}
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

// page returns the live page with all its styles and scripts in it. It loads the program from a file, and falls back on
// the files of a directory if it may not run its own scripts. If file and directory are "", it has the program in it.
func (s *sources) page(p program, file, directory string) []byte {
	html := stylesheet.ReplaceAllStringFunc(s.read(pageDir, "index.html"), func(link string) string {
		found := stylesheet.FindStringSubmatch(link)
		return s.style(pageDir, found[1], found[2])
	})
	html = s.replace(html, `<script type="module" src="page.js"></script>`, s.style(tabDir, "tab.css", ""))
	html = s.replace(html, "<title>kv</title>",
		`<meta http-equiv="Content-Security-Policy" content="`+policy+`">`+"\n<title>kv playground</title>")
	html = s.replace(html, "</aside>",
		`<button id="show-licenses" type="button" popovertarget="licenses">Licenses</button></aside>`)

	var parts []string
	if file == "" {
		for part := range slices.Chunk(p.compressed, partSize) {
			parts = append(parts, base64.StdEncoding.EncodeToString(part))
		}
	}
	values := map[string]any{
		"Size": len(p.compressed), "Megabytes": (len(p.compressed) + 5e5) / 1e6, "Unpacked": p.size, "Parts": parts,
		"File": file, "Directory": directory,
		"Start": s.start(), "Worker": s.worker(), "ImportMap": s.importMap(), "Licenses": s.notices,
	}
	html = s.replace(html, "<nav ", s.addition("first", values)+"<nav ")
	return []byte(s.replace(html, "</body>", s.addition("last", values)+"</body>"))
}

// style returns an element with a style sheet in it.
func (s *sources) style(dir, name, attributes string) string {
	return fmt.Sprintf("<style data-file=%q%s>\n%s</style>", name, attributes, s.read(dir, name))
}

// addition returns a template of tab.html: what a tab adds at the beginning or at the end of the page.
func (s *sources) addition(name string, values map[string]any) string {
	templates, err := template.New("tab.html").Parse(s.read(tabDir, "tab.html"))
	if err != nil {
		s.note(err)
		return ""
	}
	var html bytes.Buffer
	s.note(templates.ExecuteTemplate(&html, name, values))
	return html.String()
}

// start returns the script that starts all others. A page has it twice, and runs it once.
func (s *sources) start() string {
	return "if (document.getElementById('unstarted')) {\n" + s.join(startFiles) + "}\n"
}

// worker returns the script of the worker. It is a classic script, because a page from file:// cannot start a module as
// a worker.
func (s *sources) worker() string { return s.wasmExec + s.join(workerFiles) }

// join returns files of tabDir as one classic script.
func (s *sources) join(names []string) (script string) {
	for _, name := range names {
		script += importOrExport.ReplaceAllString(s.read(tabDir, name), "")
	}
	return script
}

// files returns the files with an extension, by name, without those of the two classic scripts. A file of the tab
// replaces that of the page with the same name.
func (s *sources) files(extension string) map[string]string {
	files := make(map[string]string)
	for _, dir := range []string{pageDir, tabDir} {
		entries, err := fs.ReadDir(s.project, dir)
		s.note(err)
		for _, e := range entries {
			isJoined := dir == tabDir && slices.Contains(slices.Concat(startFiles, workerFiles), e.Name())
			if path.Ext(e.Name()) == extension && !isJoined {
				files[e.Name()] = s.read(dir, e.Name())
			}
		}
	}
	return files
}

// importMap returns an import map that has all modules in it, each under the name of its file.
func (s *sources) importMap() string {
	modules := s.files(".js")
	for name, code := range modules {
		// A module from a data: URL cannot import by a relative path.
		code = relativeImport.ReplaceAllString(code, "$1$2") + "//# sourceURL=" + name
		modules[name] = "data:text/javascript;base64," + base64.StdEncoding.EncodeToString([]byte(code))
	}
	text, err := json.Marshal(map[string]any{"imports": modules})
	s.note(err)
	return string(text)
}

// fallback returns the styles and scripts of the page as files of one directory, by name.
func (s *sources) fallback() map[string]string {
	files := s.files(".css")
	for name, code := range s.files(".js") {
		files[name] = relativeImport.ReplaceAllString(code, "$1./$2")
	}
	files["start.js"], files["worker.js"] = s.start(), s.worker()
	return files
}
