package truth

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"kv/repl/page"
)

// frame has those facts of a frame of the page that the shell states, too.
type frame struct {
	Quorum       struct{ Reachable, Voters, Needed int }
	Members      []struct{ Name, Role, State string }
	Trouble      string
	HiddenLeader string `json:"hidden_leader"`
}

// pageTime is how long the page is open before it is read. It waits a second for each silent member.
const pageTime = 4 * time.Second

// readPage opens the page of the person's shell, and returns its facts as a statement.
func (w *world) readPage() statement {
	env, network := w.person.session.Env, w.gate.Network
	env.State.ListenForPage = func() ([]net.Listener, error) {
		l, err := network.Listen("127.0.0.1:0")
		return []net.Listener{l}, err
	}
	link, err := page.Open(env)
	w.must(err)
	url, token, _ := strings.Cut(link, "#")

	ctx, cancel := context.WithTimeout(w.ctx, pageTime)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url+"live", nil)
	w.must(err)
	request.Header.Set("Authorization", "Bearer "+token)
	browser := http.Transport{DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
		return network.Dial(ctx, address)
	}}
	response, err := browser.RoundTrip(request)
	w.must(err)
	defer response.Body.Close()
	var last json.RawMessage
	for frames := json.NewDecoder(response.Body); frames.Decode(&last) == nil; {
	}
	var f frame
	w.must(json.Unmarshal(last, &f))
	return w.hear(statement{source: fromPage, text: f.sentences()})
}

// sentences puts the facts into the words of the shell.
func (f frame) sentences() string {
	lines := []string{f.Trouble}
	if q := f.Quorum; q.Voters > 0 {
		lines = append(lines,
			fmt.Sprintf("%d of %d voters are reachable, %d are needed.", q.Reachable, q.Voters, q.Needed))
	}
	for _, m := range f.Members {
		if (m.Role == "leader" && m.State == "running") || m.Name == f.HiddenLeader {
			lines = append(lines, m.Name+" leads.")
		}
	}
	return strings.Join(lines, " ")
}
