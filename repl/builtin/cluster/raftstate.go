package cluster

import (
	"cmp"
	"fmt"
	"strings"

	"kv/client"
	"kv/repl/condition"
	"kv/repl/print"
)

// raftState is the part of figure 2 of the Raft paper that position lacks. A member of etcd has none.
type raftState struct {
	VotedFor  string     `json:"voted_for" print:"null"`
	Followers []follower `json:"followers"` // null unless it leads
	Candidacy *candidacy `json:"candidacy"`

	original *client.RaftState
}

// follower is another member as the leader sees it.
type follower struct {
	Member string `json:"member"`
	Next   uint64 `json:"next_index" print:"null"`
	Match  uint64 `json:"match_index"`
}

// candidacy is the round of a candidate.
type candidacy struct {
	Term    uint64   `json:"term"`
	PreVote bool     `json:"pre_vote"`
	Votes   []string `json:"votes"`
	Needed  int      `json:"needed"`
}

func raftStateOf(r *client.RaftState) *raftState {
	if r == nil {
		return nil
	}
	state := &raftState{original: r, VotedFor: r.VotedFor, Candidacy: (*candidacy)(r.Candidacy)}
	for _, f := range r.Followers {
		state.Followers = append(state.Followers, follower{f.Name, f.NextIndex, f.MatchIndex})
	}
	return state
}

// reported returns the state as the client has it, nil if the member does not report it.
func (r *raftState) reported() *client.RaftState {
	if r == nil {
		return nil
	}
	return r.original
}

// View returns the details as a person sees them: figure 2 first, under the paper's names.
func (d details) View() any {
	view := struct {
		Member   string
		Role     print.State
		Leader   string
		Term     uint64 `head:"currentTerm"`
		VotedFor string `head:"votedFor"`
		Votes    string
		PreVotes string `head:"pre-votes"`
		Commit   uint64 `head:"commitIndex"`
		Applied  uint64 `head:"lastApplied"`
		Next     string `head:"nextIndex"`
		Match    string `head:"matchIndex"`
		Last     uint64 `head:"last index"`
		Snapshot uint64
		Revision uint64
		Keys     uint64
		Size     print.Size
		particulars
	}{
		Member: d.Member, Role: d.Role, Leader: d.Leader, Term: d.Term, VotedFor: condition.VotedFor(d.reported()),
		Commit: d.Commit, Applied: d.Applied,
		Last: d.Last, Snapshot: d.Snapshot, Revision: d.Revision, Keys: d.Keys, Size: d.Size, particulars: d.particulars,
	}
	view.Next, view.Match = condition.Indexes(d.reported())
	if _, votes := condition.Votes(d.reported()); votes != "" && d.Candidacy.PreVote {
		view.PreVotes = votes
	} else {
		view.Votes = votes
	}
	return view
}

// summaries are the answer of `status -all`.
type summaries []summary

// View returns the members side by side.
func (s summaries) View() any { return sideBySide(s) }

// sideBySide has a column for each member. What only leaders and candidates have follows below.
type sideBySide []summary

// titleWidth is that of the column with the names of the fields.
const titleWidth = len("currentTerm  ")

// Draw implements print.Drawer. Columns that do not fit begin another table.
func (s sideBySide) Draw(width int) string {
	titles := []string{
		"member", "role", "leader", "currentTerm", "votedFor", "commitIndex", "lastApplied",
		"last index", "snapshot", "revision", "keys", "size",
	}
	var tables [][]string
	used := 0
	for _, m := range s {
		cells := m.cells()
		own := 0
		for _, text := range cells {
			own = max(own, print.Width(text))
		}
		if tables == nil || width > 0 && used+own > width {
			lines := make([]string, len(titles))
			for i, title := range titles {
				lines[i] = print.Dim(title)
			}
			tables, used = append(tables, lines), titleWidth
		}
		lines := tables[len(tables)-1]
		for i, text := range cells {
			lines[i] = print.Pad(lines[i], used) + text
		}
		used += own + 2
	}
	var blocks []string
	for _, lines := range tables {
		blocks = append(blocks, strings.Join(lines, "\n"))
	}
	for _, m := range s {
		if text := m.ownState(width); text != "" {
			blocks = append(blocks, text)
		}
	}
	return strings.Join(blocks, "\n\n")
}

// cells returns the column of a member.
func (m summary) cells() []string {
	values := []any{
		print.Visible(m.Member), m.Role, print.Visible(m.Leader), m.Term,
		print.Visible(condition.VotedFor(m.reported())), m.Commit, m.Applied,
		m.Last, m.Snapshot, m.Revision, m.Keys, m.Size,
	}
	cells := make([]string, len(values))
	for i, v := range values {
		cells[i] = cmp.Or(fmt.Sprint(v), "-")
	}
	return cells
}

// ownState returns the lines that only a leader or a candidate has, "" for other members.
func (m summary) ownState(width int) string {
	var lines []string
	add := func(title, text string) {
		if text != "" {
			lines = append(lines, print.Wrap(print.Dim(print.Pad(title, titleWidth))+print.Visible(text), width, titleWidth))
		}
	}
	next, match := condition.Indexes(m.reported())
	add("nextIndex", next)
	add("matchIndex", match)
	add(condition.Votes(m.reported()))
	if lines == nil {
		return ""
	}
	return fmt.Sprintf("%s as %s\n%s", print.Visible(m.Member), m.Role, strings.Join(lines, "\n"))
}
