package main

import (
	"bytes"
	"io/fs"
	"os"
	"testing"
	"testing/fstest"
)

var project = os.DirFS("../../..")

func pageOf(t *testing.T, project fs.FS, notices string) []byte {
	t.Helper()
	s := &sources{project: project, notices: notices}
	page := s.page([]byte("program"), "")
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
