//go:build slow

package page_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
)

// The tests of this file open the site from the servers and frames that people have. It runs, or it names the cause.

const strictPolicy = "default-src 'self'; script-src 'self' 'wasm-unsafe-eval'"

// withPolicy returns a server that sends a Content-Security-Policy with each file.
func withPolicy(files http.Handler, policy string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", policy)
		files.ServeHTTP(w, r)
	})
}

// withoutDirectory returns a server that has only index.html and the program.
func withoutDirectory(files http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, ".files/") {
			http.NotFound(w, r)
			return
		}
		files.ServeHTTP(w, r)
	})
}

// TestTabStrictServer: the policy forbids all that stands in the page, the browser unpacks the program, and storage is
// denied.
func TestTabStrictServer(t *testing.T) {
	files := withPolicy(siteFiles(t), strictPolicy)
	t.Parallel()
	link := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if filepath.Ext(r.URL.Path) == ".bin" {
			w.Header().Set("Content-Encoding", "gzip")
		}
		files.ServeHTTP(w, r)
	}))
	w := openURL(t, "about:blank")
	w.Prepare(`for (const name of ["localStorage", "sessionStorage"])
		Object.defineProperty(window, name, { get() { throw new DOMException("denied", "SecurityError") } })`)
	w.Go(link + "#run=put city Rome")
	w.started()
	w.data("n3", "city = Rome")
	w.Wait(`getComputedStyle(document.body).display === "grid"`)
}

// TestTabSandbox: a sandbox that allows only scripts denies the download, storage and forms. The header makes the same
// sandbox as the attribute of a frame.
func TestTabSandbox(t *testing.T) {
	link := serve(t, withPolicy(siteFiles(t), "sandbox allow-scripts"))
	t.Parallel()
	w := openURL(t, link+"#run=put city Rome")
	w.shows(".stopped #notice", "does not let kv load its program.*allow-same-origin")
	w.Click(`document.querySelector("#open-single-file")`)
	w.Wait(`location.pathname.endsWith("kv.html")`)
	w.started()
	w.ran("put city Rome")
	w.Click(`document.querySelector("#line")`)
	w.Type("kill n2 n3\r")
	w.Click(`document.querySelector("#question[open] [value=yes]")`)
	w.says("No majority: 1 of 3")
	w.Eval[any](`delete Navigator.prototype.clipboard`) // as in a frame, or with plain HTTP
	w.Click(button("#prompt", "Copy link"))
	w.Wait(`document.activeElement.value.includes("#run=put")`)
}

// TestTabForbidden: no policy leaves the page loading.
func TestTabForbidden(t *testing.T) {
	files := siteFiles(t)
	t.Parallel()
	w := openURL(t, "about:blank")
	const noData = "script-src 'self' 'unsafe-inline' 'wasm-unsafe-eval'"
	for want, server := range map[string]http.Handler{
		"security policy.*wasm-unsafe-eval": withPolicy(files, "default-src 'self'"),
		"security policy.*worker":           withPolicy(files, "worker-src 'none'"),
		"security policy.*connect-src":      withPolicy(files, "connect-src 'none'"),
		"security policy.*copy all files":   withPolicy(withoutDirectory(files), noData+" blob:"),
	} {
		w.Go(serve(t, server))
		w.shows(".stopped #notice", want)
		w.Wait(`document.querySelector("#save-single-file").checkVisibility()`)
	}

	t.Log("without any script, the page's own text is at its top")
	w.Go(serve(t, withPolicy(files, "default-src 'none'")))
	if text := w.Eval[string]("document.body.innerText"); !strings.HasPrefix(text, "kv has not started.") {
		t.Errorf("the page begins with %.100q", text)
	}

	t.Log("index.html from a disk")
	file, err := filepath.Abs(filepath.Join(*site, "index.html"))
	if err != nil {
		t.Fatal(err)
	}
	w.Go("file://" + file + "#lesson=1.2")
	w.shows(".stopped #notice", "needs a web server")
	w.Wait(`document.querySelector("#open-single-file").href.endsWith("/kv.html#lesson=1.2")`)
}

// TestTabCannotStart: the first screen does not wait for the program, and each failure has its message.
func TestTabCannotStart(t *testing.T) {
	files := withoutDirectory(siteFiles(t))
	t.Parallel()
	downloads := make(chan http.HandlerFunc)
	link := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if filepath.Ext(r.URL.Path) != ".bin" {
			files.ServeHTTP(w, r)
			return
		}
		select {
		case answer := <-downloads:
			answer(w, r)
		case <-r.Context().Done():
		}
	}))
	w := openURL(t, link)
	w.shows("#welcome", "Three real Raft")
	w.Wait(`document.querySelector("progress").checkVisibility()`)
	w.saveScreenshot(t, "loading")
	downloads <- http.NotFound
	w.shows(".stopped #notice", "could not be loaded.*does not send the file.*404")

	w.Click(button("#notice", "Start again"))
	downloads <- func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<h1>Log in to this Wi-Fi</h1>") }
	w.shows(".stopped #notice", "could not be loaded.*login.*not the program")

	w.Go(link + "#run=" + strings.Repeat("x", 32_000))
	w.shows(".stopped #notice", "too long.*32,000")

	w.Prepare("delete window.WebAssembly")
	w.Go(link)
	w.shows(".stopped #notice", "has no WebAssembly.*kv playground")
}
