package browse

import (
	"strings"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/systeminfo"
	"github.com/chromedp/cdproto/target"
	"github.com/chromedp/chromedp"
)

// devTools returns the driver of Chromium. In another browser, the rest of the test is skipped.
func (p *Page) devTools() chromium {
	p.t.Helper()
	c, ok := p.driver.(chromium)
	if !ok {
		p.t.Skip("the rest of this test needs Chromium")
	}
	return c
}

// call sends a command of the DevTools protocol to the page.
func (p *Page) call[P, R any](command cdp.Command[P, R], params P) {
	p.t.Helper()
	must(p.t, p.devTools().send(command, params))
}

// callBrowser sends a command of the DevTools protocol to the browser.
func (p *Page) callBrowser[P, R any](command cdp.Command[P, R], params P) R {
	p.t.Helper()
	ctx := p.devTools().ctx
	result, err := cdp.Call(ctx, chromedp.FromContext(ctx).Browser, command, params)
	must(p.t, err)
	return result
}

// Prepare runs a script at the start of each page that is loaded from now on.
func (p *Page) Prepare(script string) {
	p.t.Helper()
	p.call(page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: script})
}

// Hide opens another tab in front of the page, until show is called.
func (p *Page) Hide() (show func()) {
	p.t.Helper()
	p.callBrowser(target.CreateTarget, target.CreateTargetParams{URL: "about:blank"})
	p.Wait("document.hidden")
	return func() {
		p.call(page.BringToFront, cdp.Empty{})
		p.Wait("!document.hidden")
	}
}

// Process is one of the browser's processes that run or paint pages.
type Process struct {
	ID  int
	CPU time.Duration
	// IsRenderer: it runs pages with their workers. The others paint.
	IsRenderer bool
}

// Processes returns the processes that run or paint pages.
func (p *Page) Processes() (all []Process) {
	p.t.Helper()
	for _, info := range p.callBrowser(systeminfo.GetProcessInfo, cdp.Empty{}).ProcessInfo {
		if kind := strings.ToLower(info.Type); kind == "renderer" || kind == "gpu" {
			cpu := time.Duration(info.CPUTime * float64(time.Second))
			all = append(all, Process{int(info.ID), cpu, kind == "renderer"})
		}
	}
	return all
}
