package main

import (
	"bytes"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
)

var project = os.DirFS("../../..")

func pageOf(t *testing.T, project fs.FS, notices string) []byte {
	t.Helper()
	s := &sources{project: project, notices: notices}
	page := s.page(program{compressed: []byte("program")}, "", "")
	if s.err != nil {
		t.Fatal(s.err)
	}
	return page
}

func TestLineEndingsDoNotChangeThePage(t *testing.T) {
	converted := fstest.MapFS{}
	for _, dir := range []string{pageDir, tabDir} {
		files, _ := fs.Glob(project, dir+"/*.*") // the pattern is valid
		for _, file := range files {
			text, err := fs.ReadFile(project, file)
			if err != nil {
				t.Fatal(err)
			}
			converted[file] = &fstest.MapFile{Data: bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n"))}
		}
	}
	if !bytes.Equal(pageOf(t, converted, ""), pageOf(t, project, "")) {
		t.Error("files with CRLF give another page")
	}
}

func TestNoticesStayText(t *testing.T) {
	if !bytes.Contains(pageOf(t, project, "Copyright <a@example.com>"), []byte("Copyright &lt;a@example.com&gt;")) {
		t.Error("the page lacks the escaped notices")
	}
}

// TestImportsAreFound: each import of a module is rewritten, and names a module of the site.
func TestImportsAreFound(t *testing.T) {
	s := &sources{project: project}
	files := s.fallback()
	anyImport := regexp.MustCompile(`(?m)^(?:import|export|\}).*'(.*\.js)'$`)
	for name, code := range files {
		for _, found := range anyImport.FindAllStringSubmatch(code, -1) {
			if _, ok := files[strings.TrimPrefix(found[1], "./")]; !ok {
				t.Errorf("%s imports %s, which the site lacks", name, found[1])
			}
		}
	}
	if s.err != nil || files["tab.js"] == "" || files["page.css"] == "" {
		t.Errorf("the site lacks tab.js or page.css: %v", s.err)
	}
}

func TestExportRegisters(t *testing.T) {
	const (
		header  = "\x00asm\x01\x00\x00\x00"
		globals = "\x06\x0b\x02\x7f\x01\x41\x00\x0b\x7e\x01\x42\x00\x0b" // an i32 and an i64
		memory  = "\x03mem\x02\x00"
		rest    = "\x0a\x01\x00"
		module  = header + globals + "\x07\x07\x01" + memory + rest
		want    = header + globals + "\x07\x1f\x03" + memory + "\x09register0\x03\x00\x09register1\x03\x01" + rest
	)
	if got, err := exportRegisters([]byte(module)); string(got) != want || err != nil {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
	if _, err := exportRegisters([]byte(header + globals + "\x07\x07\x01")); err == nil {
		t.Error("a module that is cut off is accepted")
	}
}

func FuzzExportRegisters(f *testing.F) {
	f.Add([]byte("\x00asm\x01\x00\x00\x00\x06\x06\x01\x7f\x01\x41\x00\x0b\x07\x01\x00"))
	f.Fuzz(func(t *testing.T, module []byte) {
		if got, err := exportRegisters(module); err == nil && !bytes.Contains(got, []byte("register0")) {
			t.Errorf("%q exports no register", got)
		}
	})
}
