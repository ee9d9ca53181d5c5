//go:build slow

package trace

import (
	"cmp"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
	"kv/repl/command"
)

// recordOf makes a record from lines: a second, a member (- for none), a kind, and fields of
// client.Event as NAME=VALUE. fault= takes the rest of the line: a partition, a lie, or pause NODE.
func recordOf(t *testing.T, members, silent, lines string) record {
	t.Helper()
	r := record{members: strings.Fields(members), silent: strings.Fields(silent), now: at(60)}
	r.voters = len(r.members)
	for line := range strings.Lines(lines) {
		if strings.TrimSpace(line) == "" {
			continue
		}
		line, broken, _ := strings.Cut(strings.TrimSpace(line), " fault=")
		words := strings.Fields(line)
		second, err := strconv.ParseFloat(words[0], 64)
		if err != nil {
			t.Fatal(err)
		}
		e := client.Event{Time: at(second), Member: strings.Trim(words[1], "-"), Kind: kvv1.Event_Kind(enumValue(kvv1.Event_Kind_value, "KIND_", words[2])), Fault: faultOf(broken), Sequence: uint64(len(r.events) + 1)}
		for _, word := range words[3:] {
			name, value, _ := strings.Cut(word, "=")
			if err := set(reflect.ValueOf(&e).Elem().FieldByName(name), value); err != nil {
				t.Fatalf("%s: %v", line, err)
			}
		}
		r.events = append(r.events, e)
	}
	return r
}

func faultOf(text string) *fault.Fault {
	switch groups, isPartition := strings.CutPrefix(text, "partition "); {
	case text == "":
		return nil
	case strings.HasPrefix(text, "lie "):
		return &fault.Fault{Kind: fault.Lie, Node: strings.Fields(text)[1], About: strings.Fields(text)[2]}
	case isPartition:
		f := &fault.Fault{Kind: fault.Partition}
		for g := range strings.SplitSeq(groups, "|") {
			f.Groups = append(f.Groups, strings.Fields(g))
		}
		return f
	}
	return &fault.Fault{Kind: fault.Pause, Node: strings.TrimPrefix(text, "pause ")}
}

// enumValue returns the number of a name such as "vote-denied".
func enumValue(values map[string]int32, prefix, name string) int32 {
	return values[prefix+strings.ToUpper(strings.ReplaceAll(name, "-", "_"))]
}

// set sets a field of an event.
func set(field reflect.Value, value string) (err error) {
	switch field.Interface().(type) {
	case time.Duration:
		var d time.Duration
		d, err = time.ParseDuration(value)
		field.SetInt(int64(d))
	case []string:
		field.Set(reflect.ValueOf(strings.Split(value, ",")))
	case *kverr.Error:
		e := map[string]*kverr.Error{"no-leader": kverr.ErrNoLeader, "shutdown": kverr.ErrShutdown}[value]
		field.Set(reflect.ValueOf(e))
	case kvv1.Event_Cause:
		field.SetInt(int64(enumValue(kvv1.Event_Cause_value, "CAUSE_", value)))
	case kvv1.Event_Action:
		field.SetInt(int64(enumValue(kvv1.Event_Action_value, "ACTION_", value)))
	case bool:
		field.SetBool(true)
	case uint64:
		var n uint64
		n, err = strconv.ParseUint(value, 10, 64)
		field.SetUint(n)
	case int:
		var n int
		n, err = strconv.Atoi(value)
		field.SetInt(int64(n))
	default:
		if field.Kind() != reflect.String {
			return fmt.Errorf("cannot set %v", field.Type())
		}
		field.SetString(cmp.Or(value))
	}
	return err
}

// The records of the golden files.
const (
	// isolated: the leader n1 is cut off, replaced, and comes back.
	isolated = `
	0     n1 started Version=1.0
	0     n2 started Version=1.0
	0     n3 started Version=1.0
	0.1   n1 role Role=candidate Term=2 Cause=only-voter
	0.1   n1 role Role=leader Term=2 Cause=only-voter
	0.3   n2 leader Peer=n1 Term=2
	0.3   n3 leader Peer=n1 Term=2
	20    - fault-began fault=partition n1 | n2 n3
	21    n1 quorum-lost Term=2 Cause=quorum-timeout Duration=1s
	21    n1 role Role=follower Term=2 Cause=quorum-timeout Duration=1s
	21.3  n2 leader Term=2
	21.3  n2 role Role=candidate Term=3 Peer=n1 Cause=election-timeout Duration=1.3s
	21.3  n2 vote-requested Term=3 PreVote Index=12
	21.31 n3 vote-refused Term=3 PreVote Peer=n2 Index=12 Cause=has-leader Other=n1
	21.9  n3 leader Term=2
	21.9  n3 role Role=candidate Term=3 Peer=n1 Cause=election-timeout Duration=1.9s
	21.9  n3 vote-requested Term=3 PreVote Index=10
	21.91 n2 vote-refused Term=3 PreVote Peer=n3 Cause=log-behind Index=10 LogTerm=2 OtherIndex=12 OtherTerm=2
	22    n1 role Role=candidate Term=3 Cause=no-new-leader
	22    n1 vote-requested Term=3 PreVote Index=14
	22.5  n1 vote-unanswered Term=3 PreVote Peer=n2
	22.5  n1 vote-unanswered Term=3 PreVote Peer=n3
	23    n2 vote-requested Term=3 PreVote Index=12
	23.01 n3 vote-granted Term=3 PreVote Peer=n2 Index=12
	23.01 n2 vote-received Term=3 PreVote Peer=n3
	23.02 n2 vote-requested Term=3 Index=12
	23.03 n3 role Role=follower Term=2 Cause=higher-term Peer=n2 OtherTerm=3
	23.04 n3 vote-granted Term=3 Peer=n2 Index=12
	23.05 n2 vote-received Term=3 Peer=n3
	23.05 n2 role Role=leader Term=3 Cause=elected Votes=n2,n3 Voters=3
	23.06 n3 leader Peer=n2 Term=3
	30    n1 write-failed Term=2 Count=2 Err=no-leader
	40    - fault-ended fault=partition n1 | n2 n3
	40.5  n1 role Role=follower Term=3 Cause=higher-term Peer=n2 OtherTerm=3
	40.5  n1 leader Peer=n2 Term=3
	40.5  n1 quorum-regained Cause=new-leader Peer=n2
	40.6  n1 overwritten Term=3 LogTerm=2 Index=13 Count=2 Peer=n2`

	// killed: the leader n1 is killed and cannot be asked any more.
	killed = `
	10    n2 leader Peer=n1 Term=4
	10    n3 leader Peer=n1 Term=4
	30    - action Action=kill Peer=n1
	30.25 n2 leader Term=4
	30.25 n2 role Role=candidate Term=5 Peer=n1 Cause=leader-exited
	30.25 n2 vote-requested Term=5 Index=40
	30.26 n3 vote-granted Term=5 Peer=n2 Index=40
	30.26 n2 vote-received Term=5 Peer=n3
	30.26 n2 vote-unanswered Term=5 Peer=n1
	30.26 n2 role Role=leader Term=5 Cause=elected Votes=n2,n3 Voters=3
	30.27 n3 leader Peer=n2 Term=5`

	// crashed: the same without a playground.
	crashed = `
	10    n2 leader Peer=n1 Term=4
	10    n3 leader Peer=n1 Term=4
	31.25 n2 leader Term=4
	31.25 n2 role Role=candidate Term=5 Peer=n1 Cause=election-timeout Duration=1.25s
	31.30 n2 role Role=leader Term=5 Cause=elected Votes=n2,n3 Voters=3
	31.31 n3 leader Peer=n2 Term=5`

	// minority: then n3 is stopped, too.
	minority = killed + `
	40    - action Action=stop Peer=n3
	41    n2 quorum-lost Term=5 Cause=quorum-timeout Duration=1s
	41    n2 role Role=follower Term=5 Cause=quorum-timeout Duration=1s
	42    n2 role Role=candidate Term=6 Cause=no-new-leader
	42    n2 vote-requested Term=6 PreVote Index=44
	42.1  n2 vote-unanswered Term=6 PreVote Peer=n1 Count=3
	42.1  n2 vote-unanswered Term=6 PreVote Peer=n3 Count=3
	45    n2 write-failed Term=5 Count=7 Err=no-leader`

	// transferred: n1 hands leadership to n2.
	transferred = `
	0     n1 role Role=leader Term=2 Cause=elected Votes=n1,n2,n3 Voters=3
	0.1   n2 leader Peer=n1 Term=2
	5     n1 transfer-requested Term=2 Peer=n2
	5.01  n2 role Role=candidate Term=3 Peer=n1 Cause=transfer
	5.01  n2 vote-requested Term=3 Index=9
	5.02  n1 role Role=follower Term=2 Cause=higher-term Peer=n2 OtherTerm=3
	5.02  n1 vote-granted Term=3 Peer=n2
	5.02  n3 vote-granted Term=3 Peer=n2
	5.03  n2 role Role=leader Term=3 Cause=elected Votes=n1,n2 Voters=3`

	// split: two candidates at the same time, none of which wins the first round.
	split = `
	0     n1 role Role=leader Term=2 Cause=only-voter
	10    - action Action=kill Peer=n1
	10.5  n2 role Role=candidate Term=3 Peer=n1 Cause=election-timeout Duration=500ms
	10.5  n3 role Role=candidate Term=3 Peer=n1 Cause=election-timeout Duration=500ms
	10.51 n3 vote-refused Term=3 Peer=n2 Cause=already-voted Other=n3
	10.51 n2 vote-refused Term=3 Peer=n3 Cause=already-voted Other=n2
	11.4  n2 vote-requested Term=4 Index=9
	11.41 n3 vote-granted Term=4 Peer=n2
	11.42 n2 role Role=leader Term=4 Cause=elected Votes=n2,n3 Voters=3`

	// frozen: the leader is paused, replaced, and resumed.
	frozen = `
	0     n1 role Role=leader Term=2 Cause=only-voter
	1     n2 leader Peer=n1 Term=2
	1     n3 leader Peer=n1 Term=2
	20    - fault-began fault=pause n1
	21    n1 quorum-lost Term=2 Cause=quorum-timeout Duration=1s
	21    n1 role Role=follower Term=2 Cause=quorum-timeout Duration=1s
	21.2  n3 role Role=candidate Term=3 Peer=n1 Cause=election-timeout Duration=1.2s
	21.25 n3 role Role=leader Term=3 Cause=elected Votes=n2,n3 Voters=3
	21.3  n2 leader Peer=n3 Term=3
	22    n1 role Role=candidate Term=3 Cause=no-new-leader
	40    - fault-ended fault=pause n1
	40.1  n1 role Role=follower Term=3 Cause=higher-term Peer=n3 OtherTerm=3
	40.1  n1 leader Peer=n3 Term=3`
)

func TestWhy(t *testing.T) {
	t.Parallel()
	for name, r := range map[string]record{
		"isolated":    recordOf(t, "n1 n2 n3", "", isolated),
		"killed":      recordOf(t, "n1 n2 n3", "n1", killed),
		"crashed":     recordOf(t, "n1 n2 n3", "n1", crashed),
		"minority":    recordOf(t, "n1 n2 n3", "n1 n3", minority),
		"transferred": recordOf(t, "n1 n2 n3", "", transferred),
		"split":       recordOf(t, "n1 n2 n3", "n1", split),
		"frozen":      recordOf(t, "n1 n2 n3", "", frozen),
		"first":       recordOf(t, "n1", "", "0 n1 started Version=1.0\n1 n1 role Role=candidate Term=2 Cause=only-voter\n1.1 n1 role Role=leader Term=2 Cause=only-voter"),
		"none":        recordOf(t, "n1 n2", "n2", "0 n1 started Version=1.0"),
	} {
		golden(t, "why-"+name, draw(t, name, whyElection(r), 100)+"\n\n"+draw(t, name, whyElection(r), 60))
		golden(t, "timeline-"+name, draw(t, name, timelineOf(r, time.Minute), 120)+"\n\n"+draw(t, name, timelineOf(r, time.Minute), 60))
	}
}

func TestWhyWrite(t *testing.T) {
	t.Parallel()
	all, cut := recordOf(t, "n1 n2 n3", "", isolated), recordOf(t, "n1 n2 n3", "n1 n3", minority)
	for name, c := range map[string]struct {
		record record
		second float64
		err    error
	}{
		"refused":   {all, 21.5, kverr.ErrNoLeader},
		"unknown":   {all, 20.5, kverr.ErrTimeout},
		"minority":  {cut, 45, kverr.ErrNoLeader},
		"conflict":  {all, 50, kverr.ErrConflict.WithRevision(7)},
		"lost":      {recordOf(t, "n1 n2 n3", "n1", killed), 29.9, kverr.ErrLostConnection},
		"no-answer": {record{members: []string{"n1", "n2"}, silent: []string{"n1", "n2"}}, 45, kverr.ErrUnreachable},
	} {
		w := &command.FailedWrite{Line: "put a 1", Err: c.err, Began: at(c.second), Ended: at(c.second + 2)}
		golden(t, "write-"+name, draw(t, name, whyWrite(c.record, w), 100)+"\n\n"+draw(t, name, whyWrite(c.record, w), 60))
	}
}
