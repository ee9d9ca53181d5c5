package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"kv/cmd/kv/internal/startadvice"
	"kv/internal/moment"
	"kv/internal/safefile"
	"kv/internal/words"
	"kv/node"
	"kv/node/storage"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/syntax"
)

func (s streams) recover() *command.Command {
	return &command.Command{
		Name: "recover", Help: "Create a new cluster from the last member.",
		More: "For a cluster that has lost the majority of its voters for good. Stop the node first. The new cluster\n" +
			"has this member only, with every entry of its log. Start it with `kv node`, the same directory, and\n" +
			"any -peers, -secret and -audit-keys that it had. Then start the others with new data directories,\n" +
			"and with -join or their -peers. Do not run `kv init`. If several members are left, recover the one\n" +
			"with the newest last entry: -dry-run shows it.\n" +
			"If the directory has lost a part, such as its log, the new cluster gets what is left.\n\n" +
			"The history is dropped. To go back to an earlier time, save its keys before you stop the node, with\n" +
			"`kv backup past.kv -stale -rev TIME`. Restore that file after the recovery.",
		Example:      "kv recover -data-dir ./data/node1",
		MoreExamples: []string{"kv recover -dry-run", "kv recover -y"},
		New: func(f *flag.FlagSet) command.Run {
			dir := f.String("data-dir", os.Getenv("DATA_DIR"), "the `DIRECTORY` of the member; $DATA_DIR (default "+node.DefaultDataDir+")")
			dryRun := f.Bool("dry-run", false, "only show what would be recovered")
			yes := f.Bool("y", false, "do not ask")
			return func(ctx context.Context, env *command.Env, _ []string) (any, error) {
				if *dir == "" {
					*dir = node.DefaultDataDir
				}
				advisor := startadvice.New(startadvice.Line{DataDir: *dir}, "", nil)
				r, err := node.OpenRecovery(ctx, *dir)
				if errors.Is(err, storage.ErrLocked) {
					err = kverr.Advise(err, advisor.SavePast())
				}
				if err != nil {
					return nil, s.nameHolder(advisor, safefile.Explain(err, "data directory "+*dir))
				}
				defer r.Close()
				found := survivor{
					r.Name, r.ClusterName, r.ClusterID, r.LastTerm, r.LastIndex, r.LastTime, r.Keys, r.Revision,
					r.Voters, r.Removed, r.Diverged, r.Learner, nil, "",
				}
				if r.Lost != nil {
					found.loss = &loss{r.Lost.Error()}
					fmt.Fprintln(s.remarks(), found.warningOfLoss(r.Secured))
				} else if !r.Diverged { // otherwise the member does not start
					found.savePast = advisor.SavePast()
				}
				if *dryRun {
					return found, nil
				}
				fmt.Fprintln(s.remarks(), found.Text())
				if !*yes {
					if ok, err := s.confirm(ctx, "Create a new cluster from it?"); !ok {
						return command.Unchanged, err
					}
				}
				if err := r.Run(); err != nil {
					return nil, fmt.Errorf("%w; run the command again", err)
				}
				done := recovered{r.Name, r.ClusterName, r.ClusterID, r.Keys, r.Revision, *dir, r.Learner}
				if !env.Screen { // as over ssh: the answer then has only fields, but somebody must take the next steps
					fmt.Fprintln(s.remarks(), done.Text())
				}
				return done, nil
			}
		},
	}
}

// confirm asks the person a question. Without an answer it returns an error.
func (s streams) confirm(ctx context.Context, question string) (bool, error) {
	answer := s.answer(ctx, question+" [y/N]")
	if !strings.HasSuffix(answer, "\n") {
		return false, command.Misuse("there is no answer to the question; -y does not ask")
	}
	return isYes(answer), nil
}

// survivor is what a member has of its cluster.
type survivor struct {
	Member    string    `json:"member"`
	Cluster   string    `json:"cluster"`
	ClusterID string    `json:"cluster_id"`
	LastTerm  uint64    `json:"last_term"`
	LastIndex uint64    `json:"last_index"`
	LastTime  time.Time `json:"last_time,omitzero"`
	Keys      int       `json:"keys"`
	Revision  uint64    `json:"revision"`
	Voters    []string  `json:"voters"`
	Removed   bool      `json:"removed,omitempty"`
	Diverged  bool      `json:"diverged,omitempty"`
	Learner   bool      `json:"learner,omitempty"`
	*loss     `head:"-"`

	savePast string // advice for a person
}

// loss names the parts that a data directory has lost.
type loss struct {
	Lost string `json:"lost"`
}

func (s survivor) otherVoters() []string {
	return slices.DeleteFunc(slices.Clone(s.Voters), func(name string) bool { return name == s.Member })
}

// warningOfLoss says that the other voters come first, and what a cluster lacks that is made from the damaged member.
func (s survivor) warningOfLoss(isSecured bool) string {
	text := s.Member + " does not start: " + print.Visible(s.Lost) + ".\n"
	if others := s.otherVoters(); len(others) > 0 && !s.Removed && !s.Diverged {
		text += "First start the other voters: " + strings.Join(others, ", ") + ". " +
			"They probably have the writes that " + s.Member + " lacks.\n" +
			"Recover " + s.Member + " only if a majority of the voters is lost for good, and it has the newest log.\n"
	}
	text += fmt.Sprintf("If the log went beyond index %d, those writes are lost, ", s.LastIndex) +
		"even if they were confirmed.\n" +
		"The recovery deletes the parts of the log that it cannot use, so copy the directory first.\n" +
		"kv cannot know members that joined in the lost part. If there are any, start them instead.\n"
	if isSecured {
		return text + "Users and rights that were removed in the lost part come back: check `kv user list`.\n"
	}
	return text + "The new cluster is open: everybody who reaches it has all rights.\n"
}

// Text implements print.Texter.
func (s survivor) Text() string {
	at := ""
	if !s.LastTime.IsZero() {
		at = ", written at " + moment.Format(s.LastTime)
	}
	lost := s.otherVoters()
	text := fmt.Sprintf("%s has %s at revision %d of cluster %s.\nIts last log entry has term %d and index %d%s.\n",
		s.Member, words.Count(s.Keys, "key"), s.Revision, syntax.Quote(s.Cluster), s.LastTerm, s.LastIndex, at)
	if s.Learner {
		text += s.Member + " is a learner, for which no write has waited. " +
			"If a voter is left, compare its last entry first.\n" +
			"In the new cluster, " + s.Member + " votes and leads.\n"
	}
	switch {
	case s.Removed:
		text += s.Member + " is marked as removed. If its cluster still exists, that cluster has newer data.\n" +
			"The new cluster is a separate one: it stops no member of the old cluster.\n"
	case s.Diverged:
		text += s.Member + " has stopped because its log is no longer that of its cluster.\n" +
			"The new cluster is a separate one: it stops no member of the old cluster.\n"
	case len(lost) > 0:
		text += fmt.Sprintf("The new cluster gives up %d of %d voters: %s.\n", len(lost), len(s.Voters), strings.Join(lost, ", "))
		text += "If they return, they stop when they meet the new cluster, and keep their data.\n"
		text += "If this directory is a copy, they serve again once the original " + s.Member + " runs.\n"
		text += "Both clusters would then confirm writes.\n"
		text += "So if this directory is a copy, keep the original " + s.Member + " off for good, except in a drill.\n"
	}
	text += "Writes that the others confirmed are lost if " + s.Member + " never received them.\n" +
		"Writes at the end of its log take effect even if they were never confirmed.\n" +
		"The revision jumps by at least 10^12 and the history is dropped, so that clients notice what was lost."
	return strings.TrimSpace(text + "\n" + s.savePast)
}

// recovered is the answer to a recovery.
type recovered struct {
	Member    string `json:"member"`
	Cluster   string `json:"cluster"`
	ClusterID string `json:"cluster_id"`
	Keys      int    `json:"keys"`
	Revision  uint64 `json:"revision"`
	DataDir   string `json:"data_dir"`

	WasLearner bool `json:"was_learner,omitempty"`
}

// Text implements print.Texter.
func (r recovered) Text() string {
	text := fmt.Sprintf("OK  %s is the only member of the new cluster %s, at revision %d. "+
		"Start it with:\n  kv node -data-dir %s",
		r.Member, syntax.Quote(r.Cluster), r.Revision, words.ShellWord(r.DataDir))
	text += "\nIf it had -peers, -secret or -audit-keys, add those flags again. With -peers and -secret, empty\n" +
		"nodes then join it by themselves. Do not run `kv init`, which would create another cluster."
	if r.WasLearner {
		text += "\n" + r.Member + " was a learner, and now votes and leads. If it is far from the new members, " +
			"writes are slow.\nOnce three other voters have joined, make it a learner again with:\n" +
			"  kv demote " + words.ShellWord(r.Member)
	}
	return text
}
