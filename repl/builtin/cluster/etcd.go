package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"kv/client"
	"kv/internal/words"
	"kv/repl/command"
	"kv/repl/condition"
	"kv/repl/print"
)

// This file has what status, health and transfer do on etcd, which reports other figures than kv.

// etcdStatus is what a member of etcd says about itself. A figure that it does not report is nil.
type etcdStatus struct {
	Member    string      `json:"member"`
	Role      print.State `json:"role"`
	Leader    string      `json:"leader" spare:"7"`
	Term      uint64      `json:"term" spare:"9"`
	Commit    *uint64     `json:"commit_index" spare:"5"`
	Applied   *uint64     `json:"applied_index" spare:"11"`
	Revision  *uint64     `json:"revision" spare:"8"`
	Size      *print.Size `json:"database_bytes" head:"database" spare:"10"`
	Used      *print.Size `json:"database_used_bytes" head:"in use" spare:"4"`
	Quota     *print.Size `json:"quota_bytes" spare:"2"`
	Alarms    string      `json:"alarms,omitempty" head:",omitempty"`
	Address   string      `json:"address" spare:"6"`
	Cluster   string      `json:"cluster" head:"-"`
	ClusterID string      `json:"cluster_id" head:"cluster id" spare:"1"`
	Version   string      `json:"version" spare:"3"`
}

func etcdStatusOf(s client.Status) etcdStatus {
	return etcdStatus{s.Self.Name, roleState(s.Role), s.Leader.Name, s.Term, known(s.CommitIndex), known(s.AppliedIndex), known(s.Revision),
		known(print.Size(s.Resources.DiskNeededBytes)), known(print.Size(s.LiveBytes)), known(print.Size(s.QuotaBytes)),
		s.Resources.Failure, s.Self.KVAddress, s.ClusterName, s.ClusterID, s.Self.Version}
}

// known returns nil for a figure that is 0 only if it is not reported.
func known[N ~uint64 | ~int64](n N) *N {
	if n == 0 {
		return nil
	}
	return &n
}

// etcdHealth only reads. A linearizable read needs a leader with a majority, as a write does.
func etcdHealth(ctx context.Context, env *command.Env) (any, error) {
	reading, cancel := context.WithTimeout(ctx, commitWait)
	defer cancel()
	began := time.Now()
	_, failed := env.Client.Get(reading, "health")
	took := time.Since(began)
	if errors.Is(failed, client.ErrUnauthenticated) {
		return nil, failed // says nothing about the cluster
	} else if errors.Is(failed, client.ErrPermissionDenied) { // which etcd finds out after it has asked the majority
		failed = nil
	}
	v, err := look(ctx, env)
	if err != nil {
		return nil, &print.VerdictError{Text: print.Describe(err).Error, Kind: print.Unavailable}
	}
	findings := v.judgeEtcd(took, failed)
	switch {
	case failed != nil:
		err = &print.VerdictError{Text: "The cluster does not accept writes.", Kind: print.Unavailable}
	case slices.ContainsFunc(findings, func(f finding) bool { return f.Severity == bad }):
		err = &print.VerdictError{Text: "The cluster is not healthy.", Kind: print.Unmet}
	}
	return resultsOf(findings, nil), err
}

// judgeEtcd returns the findings about an etcd cluster in which a read took some time, or failed.
func (v view) judgeEtcd(took time.Duration, failed error) []finding {
	reads := finding{ok, "reads", fmt.Sprintf("a linearizable read took %v", print.Duration(took)), ""}
	leader := finding{ok, "leader", fmt.Sprintf("%s in term %d", v.Leader.Name, v.Term), ""}
	switch {
	case failed != nil:
		reads.Severity, reads.Detail = bad, print.Describe(failed).Error
	case took > slowCommit:
		reads.Severity, reads.Advice = warning, v.advise(condition.CauseSlowWrites)
	}
	switch {
	case v.Leader.Name == "" && failed == nil:
		leader.Detail = "there is one, but etcd does not name it to this user"
	case v.Leader.Name == "":
		leader.Severity, leader.Detail = bad, "none"
	}
	found := []finding{reads, leader, v.judgeEtcdMajority(failed == nil)}
	var alarms []string
	for i, own := range v.Own {
		found = append(found, v.judgeEtcdMember(i)...)
		alarms = append(alarms, strings.Split(own.Value.Resources.Failure, "; ")...)
	}
	slices.Sort(alarms)
	for _, alarm := range slices.Compact(alarms) {
		advice := "See the log of etcd, and `etcdctl alarm list`."
		if strings.Contains(alarm, "NOSPACE") {
			advice = "Puts are refused. Run `compact`, then `etcdctl defrag --cluster` and `etcdctl alarm disarm`."
		}
		if alarm != "" {
			found = append(found, finding{bad, "alarm", print.Visible(strings.TrimSpace(alarm)), advice})
		}
	}
	return append(found, v.judgeVersions()...)
}

// judgeEtcdMajority counts the voters that answer this client and follow the leader. If the cluster works, the others
// may well be running.
func (v view) judgeEtcdMajority(works bool) finding {
	q := v.quorum()
	switch text := q.String(); {
	case !q.Majority() && !works:
		return finding{bad, "majority", text, fmt.Sprintf("Bring back at least %d of the other voters.", q.Needed()-q.Reachable)}
	case q.Tolerated() > 0:
		return finding{ok, "majority",
			fmt.Sprintf("%s; %s tolerated", text, words.Count(q.Tolerated(), "more failure")), ""}
	case q.Reachable < q.Voters:
		return finding{warning, "majority",
			fmt.Sprintf("%d of %s reachable from here; the next failure may stop the cluster",
				q.Reachable, words.Count(q.Voters, "voter")), ""}
	default:
		return finding{warning, "majority", text + "; no failure is tolerated", "Add members until there are three."}
	}
}

func (v view) judgeEtcdMember(i int) (found []finding) {
	m, s := v.Members[i], v.Own[i].Value
	if err := v.Own[i].Err; err != nil {
		return []finding{{warning, m.Name, print.Describe(err).Error, "Start it, or make its client address reachable from here."}}
	}
	if v.FromLeader && s.Leader.Name == "" {
		found = append(found, finding{warning, m.Name, "it runs, but has no leader", "Check the network between the members."})
	}
	if behind := v.behind(s.AppliedIndex); behind > manyBehind {
		found = append(found, finding{warning, m.Name, words.Count(behind, "entry") + " behind",
			"It catches up by itself unless the load is too high: `every 1s members`."})
	}
	if size := s.Resources.DiskNeededBytes; near(size, s.QuotaBytes) {
		found = append(found, finding{warning, m.Name, fmt.Sprintf("its database has %v of a quota of %v", print.Size(size), print.Size(s.QuotaBytes)),
			"Run `compact`, then `etcdctl defrag --cluster`."})
	}
	return found
}

// successor returns the follower that has applied most. etcd's leader does not choose one itself, and in
// slow motion kv's leader would not name it in time.
func successor(ctx context.Context, env *command.Env) (string, error) {
	v, err := look(ctx, env)
	if err != nil {
		return "", err
	}
	var best client.Status
	for _, own := range v.Own {
		if s := own.Value; s.Role == client.RoleFollower && s.AppliedIndex > best.AppliedIndex {
			best = s
		}
	}
	if best.Member == "" {
		return "", client.ErrNodeUnreachable.Withf("no other voter answers")
	}
	return best.Member, nil
}
