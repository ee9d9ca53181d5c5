package repl

import (
	"context"
	"slices"
	"time"

	"kv/internal/wait"
	"kv/node/playground"
	"kv/repl/background"
	"kv/repl/condition"
	"kv/repl/print"
	"kv/repl/script"
)

const (
	lookEvery   = 10 * time.Second // the longest time between two updates,
	statusEvery = time.Second      // and while something runs in the background, such as a load
	// A failover changes several things. They are shown together.
	changePause = 50 * time.Millisecond
	// The pauses between two updates while no member answers.
	firstRetry, lastRetry = 250 * time.Millisecond, 2 * time.Second
)

// display is where a prompt is shown.
type display struct {
	setPrompt func(string)
	// above prints a paragraph above the prompt.
	above func(string)
	// width returns the columns of the terminal, 0 if they are not known.
	width func() int
}

// prompt keeps the prompt up to date, and tells the news: after each command, and whenever a member reports a change.
type prompt struct {
	session *script.Session
	cluster script.Connection
	display display
	news    *newsdesk
	wake    chan struct{} // refresh was called
	cancel  context.CancelFunc
	done    chan struct{}
	reached condition.Condition // the last one with the ID of the cluster
	recheck time.Duration       // after which the news needs the next update; 0 if it does not
}

func newPrompt(s *script.Session, d display) *prompt {
	news := &newsdesk{session: s}
	s.Observers = append(s.Observers, news)
	return &prompt{session: s, display: d, news: news, wake: make(chan struct{}, 1)}
}

// start shows the prompt, and keeps it up to date until close. It returns the condition of the cluster.
func (p *prompt) start(ctx context.Context) (condition.Condition, error) {
	ctx, p.cancel = context.WithCancel(ctx)
	p.cluster, p.done = p.session.Connection(), make(chan struct{})
	c, err := p.update(ctx)
	go p.run(ctx, c)
	return c, err
}

// follow shows the prompt for the cluster that the session has now.
func (p *prompt) follow(ctx context.Context) {
	p.close()
	p.reached = condition.Condition{}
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
func (p *prompt) refresh() { wait.Nudge(p.wake) }

func (p *prompt) run(ctx context.Context, c condition.Condition) {
	defer close(p.done)
	for retry := firstRetry; ctx.Err() == nil; c, _ = p.update(ctx) {
		if c.Outlook() != condition.NoAnswer && !c.IsUnready() {
			retry = firstRetry
			p.awaitChange(ctx)
			continue
		}
		p.pause(ctx, retry)
		retry = min(2*retry, lastRetry)
		if p.reached.ClusterName == playground.ClusterName { // a lesson may replace it at any time
			retry = firstRetry
		}
	}
}

// awaitChange returns when a member reports a change, refresh is called, or an update is due.
func (p *prompt) awaitChange(ctx context.Context) {
	longest := lookEvery
	if len(p.session.Env.State.Status()) > 0 {
		longest = statusEvery
	}
	if p.recheck > 0 {
		longest = min(longest, p.recheck)
	}
	ctx, cancel := context.WithTimeout(ctx, longest)
	changed := make(chan error, 1)
	go func() { changed <- p.cluster.Client.Changed(ctx) }()
	select {
	case <-changed:
		p.pause(ctx, changePause)
		cancel()
	case <-p.wake:
		cancel()
		<-changed
	}
}

// pause waits, but not longer than until refresh is called.
func (p *prompt) pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-p.wake:
	case <-ctx.Done():
	}
}

// update shows the condition of the cluster and the news, and returns the condition.
func (p *prompt) update(ctx context.Context) (condition.Condition, error) {
	env := *p.session.Env
	env.Client = p.cluster.Client
	if p.session.Connection().Client != env.Client { // the Lookout must not learn the cluster that was left
		return condition.Condition{}, nil
	}
	line := p.news.line()
	c, err := condition.In(&env).Look(ctx, &env)
	switch {
	case ctx.Err() != nil, p.session.Connection().Client != env.Client: // then follow shows the other cluster
		return c, err
	case err != nil && p.rejoin(ctx):
		return p.update(ctx)
	}
	watches := &env.State.Watches
	if c.ClusterID != "" && p.reached.ClusterID != "" && c.ClusterID != p.reached.ClusterID {
		watches.End(background.WatchReplaced)
	}
	if c.ClusterID != "" { // a node that is starting does not know it yet
		p.reached = c
	}
	env.State.Revisions.Note(c.Via)

	running := slices.Concat(env.State.Status(), watches.Names())
	text := lieWarning(env.Playground) + promptText(c, p.cluster.Name, running, p.display.width())
	if !p.session.Out.Color {
		text = print.Uncolored(text)
	}
	p.display.setPrompt(text)
	var news string
	news, p.recheck = p.news.next(ctx, line, c)
	if news != "" {
		p.display.above(news)
	}
	return c, err
}
