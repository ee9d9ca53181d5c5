//go:build slow

package page_test

import (
	"net/url"
	"testing"
)

// TestTabArranges: a teacher hands out a question as a link. A student tries it, and takes the commands back.
func TestTabArranges(t *testing.T) {
	link := serveSite(t)
	t.Parallel()
	w := openTab(t, link+"#run="+url.PathEscape(arrangeFigure7))
	w.showsLogs(figure7...)
	w.answers(t, "elect n2; deliver n2 n7; messages", "yours is (6, 9): a higher term")
	w.shows("[data-log=n7] .vote", "yes to n2")

	w.answers(t, `arrange "n1=1 1 4" 'n2=1 1'`, "2 nodes")
	w.showsLogs("1 1 4", "1 1")
	w.answers(t, "undo", "Took back: arrange")
	w.showsLogs(figure7...)
	w.shows("[data-log=n7] .vote", "yes to n2")
	w.answers(t, "undo", "Took back: elect n2")
	w.says("No leader yet in term 7")
	w.Wait(`!document.querySelector(".vote")`)

	t.Log("Copy link begins with the last arrange, and keeps its quotes")
	w.answers(t, `arrange "n1=1 1 4" 'n2=1 1'`, "2 nodes")
	copied := w.copyLink("1 command")
	w.Go("about:blank")
	w.Go(copied)
	w.started()
	w.showsLogs("1 1 4", "1 1")
	w.answers(t, "undo", "Took back: arrange")
	w.leader([]string{"n1"}, 2)
	w.answers(t, "put city Rome", "OK")
}
