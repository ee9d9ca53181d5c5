package faultnet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"kv/internal/wait"
)

// InFlight returns the messages in flight, the oldest first.
func (n *Network) InFlight() []Message {
	n.mu.Lock()
	defer n.mu.Unlock()
	all := make([]Message, 0, len(n.links))
	for _, l := range n.links {
		for _, p := range l.queue {
			all = append(all, p.Message)
		}
	}
	slices.SortFunc(all, func(a, b Message) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// find returns a message in flight. n.mu is held.
func (n *Network) find(id uint64) (*pending, error) {
	for _, l := range n.links {
		for _, p := range l.queue {
			if p.ID == id {
				return p, nil
			}
		}
	}
	return nil, fmt.Errorf("message %d is not in flight", id)
}

// Deliver delivers a message at once, even before older ones, and waits as Settle does. It fails if
// the message is not in flight or its link is cut.
func (n *Network) Deliver(ctx context.Context, id uint64) (Message, error) {
	n.mu.Lock()
	p, err := n.find(id)
	switch {
	case err != nil:
	case p.link.cut:
		err = fmt.Errorf("message %d cannot be delivered: the connection from %s to %s is cut", id, p.From, p.To)
	default:
		n.deliver(p)
	}
	n.mu.Unlock()
	if err != nil {
		return Message{}, err
	}
	p.awaitAnswer(ctx)
	n.Settle(ctx)
	return p.Message, nil
}

// maxVoteWait bounds the wait for a voter, which may be paused.
const maxVoteWait = time.Second

// awaitAnswer waits until a voter has answered a request for its vote. It stores the vote first, which takes longer
// than quietTime on a busy machine. For other messages it returns at once.
func (p *pending) awaitAnswer(ctx context.Context) {
	if p.answered == nil {
		return
	}
	select {
	case <-p.answered:
	case <-time.After(maxVoteWait):
	case <-ctx.Done():
	}
}

// Step delivers the oldest held message, as Deliver does.
func (n *Network) Step(ctx context.Context) (Message, error) {
	n.mu.Lock()
	var oldest *pending
	for _, l := range n.links {
		if l.held && !l.cut && len(l.queue) > 0 && (oldest == nil || l.queue[0].ID < oldest.ID) {
			oldest = l.queue[0]
		}
	}
	n.mu.Unlock()
	if oldest == nil {
		return Message{}, errors.New("no message is held")
	}
	return n.Deliver(ctx, oldest.ID)
}

// Lose loses a message in flight, and waits as Settle does.
func (n *Network) Lose(ctx context.Context, id uint64) (Message, error) {
	n.mu.Lock()
	p, err := n.find(id)
	if err == nil {
		n.lose(p)
		n.deliverDue(p.link)
	}
	n.mu.Unlock()
	if err != nil {
		return Message{}, err
	}
	n.Settle(ctx)
	return p.Message, nil
}

const (
	// quietTime is how long no message must be sent on a held link until the nodes count as settled.
	quietTime = 30 * time.Millisecond
	// maxSettle bounds the wait for that.
	maxSettle = 500 * time.Millisecond
)

// Settle waits until the nodes have probably sent what follows from the last delivery, so that a
// user or a script sees it in the next list of messages. It waits for at most half a second.
func (n *Network) Settle(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, maxSettle)
	defer cancel()
	for began := time.Now(); ; {
		n.mu.Lock()
		last := n.lastHeld
		n.mu.Unlock()
		if last.Before(began) {
			last = began
		}
		left := time.Until(last.Add(quietTime))
		if left <= 0 || !wait.Sleep(ctx, left) {
			return
		}
	}
}
