package repl

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/fatih/color"

	"kv/client"
	"kv/node/playground"
	"kv/repl/cluster"
	"kv/repl/internal/seen"
	"kv/repl/print"
	"kv/repl/script"
)

const (
	healthWait  = time.Second      // the longest that the prompt waits for the state of the cluster
	healthEvery = 10 * time.Second // the longest time between two updates,
	statusEvery = time.Second      // and while something runs in the background, such as a load, or a follower lacks entries
	// membersWait is how much of healthWait it spends on which followers lack entries.
	membersWait = 250 * time.Millisecond
	// A failover changes several things. They are shown together.
	changePause = 50 * time.Millisecond
	// The pauses between two updates while no member answers.
	firstRetry, lastRetry = 250 * time.Millisecond, 8 * time.Second
)

// prompt keeps the prompt up to date: after each command, and whenever a member reports a change.
type prompt struct {
	session *script.Session
	cluster script.Connection
	show    func(string)
	wake    chan struct{} // refresh was called
	cancel  context.CancelFunc
	done    chan struct{}
	lags    lags
	shown   client.Health // what the prompt says
	reached client.Health // the last state with the name of the cluster
}

// watchHealth shows the first prompt, and keeps it up to date until close. It also returns the state of the cluster.
func watchHealth(ctx context.Context, s *script.Session, show func(string)) (*prompt, client.Health, error) {
	p := &prompt{session: s, show: show, wake: make(chan struct{}, 1)}
	h, err := p.start(ctx)
	return p, h, err
}

func (p *prompt) start(ctx context.Context) (client.Health, error) {
	ctx, p.cancel = context.WithCancel(ctx)
	p.cluster, p.done = p.session.Connection(), make(chan struct{})
	h, err := p.update(ctx)
	go p.run(ctx, h)
	return h, err
}

// follow shows the prompt for the cluster that the session has now.
func (p *prompt) follow(ctx context.Context) {
	p.close()
	p.lags, p.shown, p.reached = lags{}, client.Health{}, client.Health{}
	_, _ = p.start(ctx) // the prompt says if no member answers
}

// renew brings the prompt up to date, and waits for that.
func (p *prompt) renew(ctx context.Context) {
	p.close()
	_, _ = p.start(ctx) // the prompt says if no member answers
}

func (p *prompt) close() {
	p.cancel()
	<-p.done
}

// refresh asks for an update now. It does not wait for it.
func (p *prompt) refresh() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

func (p *prompt) run(ctx context.Context, h client.Health) {
	defer close(p.done)
	for retry := firstRetry; ctx.Err() == nil; h, _ = p.update(ctx) {
		if h.Reachable > 0 {
			retry = firstRetry
			p.awaitChange(ctx)
		} else {
			p.pause(ctx, retry)
			retry = min(2*retry, lastRetry)
			if p.reached.ClusterName == playgroundName { // a lesson may replace it at any time
				retry = firstRetry
			}
		}
	}
}

// awaitChange returns when a member reports a change, refresh is called, or an update is due.
func (p *prompt) awaitChange(ctx context.Context) {
	longest := healthEvery
	if len(p.session.Env.State.Status()) > 0 || p.lags.behind {
		longest = statusEvery
	}
	ctx, cancel := context.WithTimeout(ctx, longest)
	changed := make(chan struct{})
	go func() {
		defer close(changed)
		_ = p.cluster.Client.Changed(ctx) // an update follows in any case
	}()
	select {
	case <-changed:
		p.pause(ctx, changePause)
	case <-p.wake:
	}
	cancel()
	<-changed
}

// pause waits, but not longer than until refresh is called.
func (p *prompt) pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-p.wake:
	case <-ctx.Done():
	}
}

// update shows the state of the cluster, and returns it.
func (p *prompt) update(ctx context.Context) (client.Health, error) {
	waiting, cancel := context.WithTimeout(ctx, healthWait)
	defer cancel()
	var left cluster.Quorum
	if p.session.Env.Playground != nil { // first, so that a node that is counted as down is not shown as the leader
		left = cluster.QuorumNow(waiting, p.session.Env)
	}
	if p.delayed() {
		p.draw(withFaults(p.shown, left))
	}
	h, err := p.cluster.Client.Health(waiting) // after an error it says that no member answers
	if err != nil && p.rejoin(ctx) {
		return p.update(ctx)
	}
	p.lags, h.Role = lagsOf(p.members(waiting, h)), p.role(waiting, h)
	if ctx.Err() == nil {
		p.draw(withFaults(h, left))
	}
	if h.ClusterName != "" { // a node that is starting does not know it yet
		p.reached = h
	}
	if err == nil {
		seen.In(p.session.Env).Look(waiting, p.session.Env.Client)
	}
	return h, err
}

// role returns the role of the member in the prompt. As on the page, a candidate that only asks for pre-votes is a
// pre-candidate: unlike the candidate of the Raft paper, it has not raised its term.
func (p *prompt) role(ctx context.Context, h client.Health) client.Role {
	if h.Role != client.RoleCandidate || h.Etcd {
		return h.Role
	}
	status, _ := p.cluster.Client.Status(ctx, h.Member) // zero after an error
	if status.Raft != nil && status.Raft.Candidacy != nil && status.Raft.Candidacy.PreVote {
		return "pre-candidate"
	}
	return h.Role
}

// delayed reports whether the member in the prompt is a paused node of a playground. Then an update takes a second.
func (p *prompt) delayed() bool {
	if p.session.Env.Playground == nil {
		return false
	}
	n, err := p.session.Env.Playground.Describe(p.shown.Member)
	return err == nil && n.State == playground.Paused
}

func (p *prompt) draw(h client.Health) {
	p.shown = h
	text := promptText(h, p.lags.stalled, p.cluster.Name, p.session.Env.State.Status())
	text = lieWarning(p.session.Env.Playground) + text
	if !p.session.Out.Color {
		text = print.Uncolored(text)
	}
	p.show(text)
}

// members returns the members as the leader sees them, none if there is no such view.
func (p *prompt) members(ctx context.Context, h client.Health) []client.MemberStatus {
	if !h.Quorum || h.Etcd {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, membersWait)
	defer cancel()
	m, err := p.cluster.Client.Members(ctx)
	if err != nil || !m.FromLeader {
		return nil
	}
	return m.Members
}

// withFaults counts no more voters as reachable than the faults of a playground leave. The leader notices a fault only after a
// second, and without one the members that answer this client may not reach each other.
func withFaults(h client.Health, left cluster.Quorum) client.Health {
	switch h.Voters {
	case 0:
		h.Voters, h.Reachable = left.Voters, left.Reachable
	case left.Voters:
		h.Reachable = min(h.Reachable, left.Reachable)
	}
	return h
}

// promptText is the prompt for a state of the cluster, in which some of the reachable voters are stalled. where tells it from
// others of its name, and may be empty. running is what goes on in the background.
func promptText(h client.Health, stalled int, where string, running []string) string {
	var b strings.Builder
	for _, text := range running {
		b.WriteString(print.Dim("["+text+"]") + " ")
	}
	if where != "" {
		where = "@" + print.Visible(where)
	}
	if h.Member == "" {
		return b.String() + color.RedString("(no member answers)") + where + "> "
	}
	role := string(h.Role)
	switch h.Role {
	case client.RoleLeader:
		role = color.GreenString(role)
	case client.RoleFollower:
	default:
		role = color.YellowString(role)
	}
	fmt.Fprintf(&b, "%s %s[%s] t%d %s> ", h.ClusterName+where, color.New(color.Bold).Sprint(h.Member), role, h.Term, votersText(h, stalled))
	return b.String()
}

// votersText says how many voters are reachable, and what stops writes.
func votersText(h client.Health, stalled int) string {
	text := fmt.Sprintf("%d/%d", h.Reachable, h.Voters)
	if stalled > 0 {
		text += fmt.Sprintf(" (%d stalled)", stalled)
	}
	q := cluster.Quorum{Voters: h.Voters, Reachable: h.Reachable}
	switch {
	case h.Role == client.RoleUnknown && h.Etcd: // which does not tell this user
		return text
	case h.Voters == 0 && h.Leader.Name == "": // the members ask a leader for them that does not answer
		return color.RedString("NO LEADER")
	case !q.Majority() && !(h.Etcd && h.Quorum): // etcd's leader may reach members that this client does not
		return color.RedString("NO QUORUM " + text)
	case h.Leader.Name == "":
		return color.RedString("NO LEADER " + text)
	case stalled > q.Tolerated():
		return color.RedString(text)
	case stalled > 0 || h.Reachable < h.Voters:
		return color.YellowString(text)
	default:
		return color.GreenString(text)
	}
}
