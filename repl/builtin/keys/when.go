package keys

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"kv/client"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/session"
)

// when is a revision, or a time that stands for the revision which the store had then. The zero value is now.
type when struct {
	revision uint64
	ago      time.Duration
	at       time.Time
	time     string // ago or at, in words for a sentence; "" for a revision
}

// isRelative reports whether a time is ago, and not at.
func (w when) isRelative() bool { return w.at == time.Time{} }

// timeForms is the part of a help text that says how a time is written.
const timeForms = "A time can stand for REV: 10m for ten minutes ago, 10:30 for today, or 2027-01-05T10:30. " +
	"It is local\ntime, unless it ends with a zone such as Z or +01:00."

// parseWhen reads a revision or a time.
func parseWhen(text string) (when, error) {
	if revision, err := command.Uint[uint64](text); err == nil {
		return when{revision: revision}, nil
	}
	w, err := parseTime(text, time.Now())
	if errors.Is(err, errNoTime) {
		err = errors.New("neither a revision nor a time such as 10m, 10:30 or 2027-01-05T10:30")
	}
	return w, err
}

var errNoTime = errors.New("not a time such as 10m, 10:30 or 2027-01-05T10:30")

// parseTime reads a time. now has the date and the zone for a text that lacks them.
func parseTime(text string, now time.Time) (when, error) {
	if ago, err := command.Duration(text); err == nil {
		return when{ago: ago, time: text + " ago"}, nil
	}
	for _, layout := range []string{"15:04", time.TimeOnly, time.DateOnly, "2006-01-02T15:04", "2006-01-02T15:04:05"} {
		typed, zone := strings.Replace(text, " ", "T", 1), now.Location() // `history` shows a space
		wall, err := time.Parse(layout, typed)
		if err != nil {
			wall, err = time.Parse(layout+"Z07:00", typed)
			_, offset := wall.Zone()
			zone = time.FixedZone("", offset)
		}
		if err != nil {
			continue
		}
		year, month, day := wall.Date()
		if !strings.HasPrefix(layout, "2006") {
			year, month, day = now.In(zone).Date()
		}
		wall = time.Date(year, month, day, wall.Hour(), wall.Minute(), wall.Second(), wall.Nanosecond(), time.UTC)
		at, err := inZone(wall, zone)
		return when{at: at, time: "At " + text}, err
	}
	return when{}, errNoTime
}

// inZone returns the moment at which the clocks of a zone show what wall shows in UTC. When summer time begins or ends,
// they show some times never, and some twice.
func inZone(wall time.Time, zone *time.Location) (time.Time, error) {
	var found []time.Time
	for _, near := range []time.Duration{-24 * time.Hour, 24 * time.Hour} {
		_, offset := wall.Add(near).In(zone).Zone()
		at := wall.Add(-time.Duration(offset) * time.Second).In(zone)
		if _, actual := at.Zone(); actual == offset {
			found = append(found, at)
		}
	}
	switch {
	case len(found) == 0:
		return time.Time{}, errors.New("the clocks have skipped that time, because summer time began")
	case !found[0].Equal(found[len(found)-1]):
		return time.Time{}, errors.New("the clocks have shown that time twice, because summer time ended; write " +
			found[0].Format(time.RFC3339) + " or " + found[1].Format(time.RFC3339))
	}
	return found[0], nil
}

// resolve returns the revision. For a time, it asks the leader, and says which revision that is.
func (w when) resolve(ctx context.Context, env *command.Env) (revision uint64, err error) {
	switch {
	case w.time == "":
		return w.revision, nil
	case w.isRelative():
		revision, err = env.Client.RevisionAgo(ctx, w.ago)
	default:
		revision, err = env.Client.RevisionAt(ctx, w.at)
	}
	if err == nil {
		env.Note("%s, the store was at revision %d.", w.time, revision)
	}
	return revision, err
}

// parseSince reads the time of `compare -since`, where a bare number is seconds.
func parseSince(text string) (when, error) {
	if _, err := strconv.ParseFloat(text, 64); err == nil {
		text += "s"
	}
	w, err := parseTime(text, time.Now())
	if err == nil && w.isRelative() && w.ago == 0 {
		err = errors.New("must not be 0")
	}
	return w, err
}

// revisionSince is resolve for `compare -since`, which only reads. So if the cluster has no record of the time, a
// prompt takes the best revision that it knows, and says which.
func revisionSince(ctx context.Context, env *command.Env, w when) (uint64, error) {
	revision, refusal := w.resolve(ctx, env)
	isTooOld := errors.Is(refusal, client.ErrCompacted)
	if !isTooOld && !errors.Is(refusal, client.ErrUpgrading) && !errors.Is(refusal, client.ErrUnsupported) {
		return revision, refusal
	}
	status, err := env.Client.Status(ctx, "")
	at := cmp.Or(w.at, time.Now().Add(-w.ago))
	seen, ok := session.RevisionsOf(env).Before(status.ClusterID, at)
	first, age := kverr.From(refusal).Revision, print.Duration(time.Since(seen.Time))
	switch {
	case err != nil || !ok || at.After(time.Now()):
		return 0, refusal
	case isTooOld && (first <= seen.Revision || seen.Revision+1 < status.OldestRevision):
		env.Note("The history does not reach that far back: these are the changes after revision %d.", first)
		return first, nil
	case seen.Time.After(at):
		env.Note("This prompt has known the cluster only for %s: these are the changes after revision %d.",
			age, seen.Revision)
	default:
		env.Note("These are the changes after revision %d, which this prompt saw %s ago.", seen.Revision, age)
	}
	return seen.Revision, nil
}
