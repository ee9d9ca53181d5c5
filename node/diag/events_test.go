package diag

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// readAll reads the events from a sequence on.
func readAll(e *Events, from uint64) (events []*kvv1.Event, dropped uint64) {
	for {
		page, lost, changed := e.from(from)
		events, dropped = append(events, page...), dropped+lost
		if changed != nil {
			return events, dropped
		}
		from = page[len(page)-1].GetSequence() + 1
	}
}

func TestNewestEventsAreKept(t *testing.T) {
	t.Parallel()
	for _, n := range []int{0, 1, pageEvents, pageEvents + 1, maxEvents - 1, maxEvents, maxEvents + 1, 3*maxEvents + 7} {
		e := NewEvents("n1")
		for i := range n {
			e.Add(&kvv1.Event{Kind: kvv1.Event_KIND_ROLE, Index: uint64(i + 1)})
		}
		events, dropped := readAll(e, 0)
		if len(events) != min(n, maxEvents) || int(dropped)+len(events) != n {
			t.Fatalf("of %d events %d are kept, and %d count as dropped", n, len(events), dropped)
		}
		for i, ev := range events {
			if want := dropped + uint64(i) + 1; ev.GetSequence() != want || ev.GetIndex() != want || ev.GetMember() != "n1" {
				t.Fatalf("of %d events number %d is %v", n, i, ev)
			}
		}
		if rest, lost := readAll(e, uint64(n)); len(rest) != min(n, 1) || lost != 0 {
			t.Fatalf("from the last of %d events on there are %v", n, rest)
		}
	}
}

// Events that repeat are recorded now and then. The counts add up.
func TestRepeatsAreCounted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := NewEvents("n1")
		sum := func() map[string]uint64 {
			counts := make(map[string]uint64)
			events, _ := readAll(e, 0)
			for _, ev := range events {
				counts[ev.GetFailure().GetDetail().GetReason()] += ev.GetCount()
			}
			return counts
		}
		for range 1000 {
			e.AddFailedWrites(kverr.ErrNoLeader, 3, 1)
			e.AddFailedWrites(kverr.ErrInvalid, 3, 1) // not due to the cluster
		}
		e.AddFailedWrites(kverr.ErrOverloaded, 3, 50)
		e.AddFailedWrites(kverr.ErrOverloaded, 3, 7)
		if early := sum(); early["NO_LEADER"] != 1 || early["OVERLOADED"] != 50 || len(early) != 2 {
			t.Errorf("recorded at once: %v", early)
		}
		time.Sleep(firstWindow)
		if late := sum(); late["NO_LEADER"] != 1000 || late["OVERLOADED"] != 57 {
			t.Errorf("recorded after a second: %v", late)
		}
		for range 1000 {
			time.Sleep(time.Second)
			e.AddFailedWrites(kverr.ErrNoLeader, 3, 1)
		}
		time.Sleep(maxWindow)
		if late := sum(); late["NO_LEADER"] != 2000 {
			t.Errorf("recorded in the end: %v", late)
		}
		if e.newest > 40 {
			t.Errorf("%d events", e.newest)
		}
	})
}

// Repeats have the time of the last one, however late they are read, and are recorded before the next change.
func TestRepeatsKeepTheirTime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := NewEvents("n1")
		for _, pause := range []time.Duration{0, time.Second / 4, time.Second / 4, time.Hour, time.Second / 2} {
			time.Sleep(pause)
			e.AddFailedWrites(kverr.ErrNoLeader, 3, 1)
		}
		time.Sleep(time.Second / 4)
		e.Add(&kvv1.Event{Kind: kvv1.Event_KIND_LEADER})
		time.Sleep(time.Hour)
		var got []string
		events, _ := readAll(e, 0)
		for _, ev := range events {
			got = append(got, fmt.Sprint(time.Duration(ev.GetMonotonicNs()), " ", ev.GetCount()))
		}
		if want := []string{"0s 1", "500ms 2", "1h0m0.5s 1", "1h0m1s 1", "1h0m1.25s 0"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

// However many kinds of events repeat, few of them are remembered.
func TestFewRepeatsAreRemembered(t *testing.T) {
	t.Parallel()
	e := NewEvents("n1")
	for i := range 10 * maxWindows {
		e.Add(&kvv1.Event{Kind: kvv1.Event_KIND_VOTE_REFUSED, Peer: fmt.Sprint(i)})
	}
	if len(e.repeats) > maxWindows || e.newest != 10*maxWindows {
		t.Errorf("%d are remembered of %d events", len(e.repeats), e.newest)
	}
}

func TestServeFollowsEvents(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := NewEvents("n1")
		stopping := make(chan struct{})
		messages, ended := make(chan *kvv1.EventsResponse, 100), make(chan error)
		header := func() *kvv1.Header { return nil }
		go func() {
			ended <- e.Serve(t.Context(), &kvv1.EventsRequest{Follow: true}, header, stopping, func(m *kvv1.EventsResponse) error {
				messages <- m
				return nil
			})
		}()
		if first := <-messages; len(first.GetEvents()) != 0 || !first.GetCurrent() {
			t.Errorf("the first message is %v", first)
		}
		time.Sleep(3*heartbeat + heartbeat/2)
		if len(messages) != 3 {
			t.Errorf("%d messages in %s", len(messages), 3*heartbeat)
		}
		for range 3 {
			<-messages
		}
		e.AddAt(time.Now(), &kvv1.Event{Kind: kvv1.Event_KIND_ACTION, Action: kvv1.Event_ACTION_KILL, Peer: "n2"})
		if ev := (<-messages).GetEvents()[0]; ev.GetAction() != kvv1.Event_ACTION_KILL || ev.GetPeer() != "n2" || ev.GetSequence() != 1 {
			t.Errorf("the event is %v", ev)
		}
		close(stopping)
		if err := <-ended; !errors.Is(err, kverr.ErrStopping) {
			t.Errorf("the end is %v", err)
		}
	})
}

func TestServeEndsAfterTheNewestEvent(t *testing.T) {
	t.Parallel()
	e := NewEvents("n1")
	for range pageEvents + 1 {
		e.Add(&kvv1.Event{})
	}
	var messages []*kvv1.EventsResponse
	header := func() *kvv1.Header { return nil }
	err := e.Serve(context.Background(), &kvv1.EventsRequest{From: 2, Recording: e.id}, header, nil, func(m *kvv1.EventsResponse) error {
		messages = append(messages, m)
		return nil
	})
	if err != nil || len(messages) != 1 || len(messages[0].GetEvents()) != pageEvents || !messages[0].GetCurrent() || messages[0].GetDropped() != 0 {
		t.Errorf("%d messages, error %v", len(messages), err)
	}
}
