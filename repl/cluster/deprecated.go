package cluster

import (
	"context"
	"flag"
	"slices"
	"strings"

	"kv/client"
	"kv/repl/command"
	"kv/repl/print"
)

// This file has the commands and flags of protocol 1.

// withOldForms lets the commands take their old forms, and adds the old commands.
func withOldForms(commands ...*command.Command) []*command.Command {
	health.Translate, snapshot.Translate = oldHealth, oldSnapshot
	transfer.Translate = func(f *flag.FlagSet) func(*command.Call) error {
		f.Bool("y", false, command.Hidden) // transfer does not ask
		return nil
	}
	return slices.Clip(append(commands, stat, settings.Formerly("raft"), lag, hash))
}

// oldHealth defines -quiet, which leaves out the findings that are ok.
func oldHealth(f *flag.FlagSet) func(*command.Call) error {
	quiet := f.Bool("quiet", false, command.Hidden)
	return func(c *command.Call) error {
		run := c.Run
		c.Run = func(ctx context.Context, env *command.Env, args []string) (any, error) {
			answer, err := run(ctx, env, args)
			if findings, found := answer.([]result); found && *quiet {
				answer = slices.DeleteFunc(findings, func(f result) bool { return f.Severity == ok })
			}
			return answer, err
		}
		return nil
	}
}

// oldSnapshot translates `snapshot @all` to a snapshot of each member.
func oldSnapshot(*flag.FlagSet) func(*command.Call) error {
	return func(c *command.Call) error {
		if !slices.Equal(c.Args, []string{"@all"}) {
			return nil
		}
		run := c.Run
		c.Args, c.Run = nil, func(ctx context.Context, env *command.Env, _ []string) (any, error) {
			m, err := env.Client.Members(ctx)
			if err != nil {
				return nil, err
			}
			all := []taken{}
			for _, member := range m.Names() {
				answer, failed := run(ctx, env, []string{member})
				if failed != nil {
					env.Note("%s: %s", member, print.Describe(failed).Error)
					err = failed
					continue
				}
				all = append(all, answer.(taken))
			}
			return all, err
		}
		return nil
	}
}

// aligned are rows that a script sees as a table, too.
type aligned[T any] []T

// Plain implements print.Plainer.
func (a aligned[T]) Plain() string {
	text, _ := print.Render([]T(a), print.Table) // a slice has no error
	return text
}

// lagging is a row of `lag`. The numbers are nil for a member that does not answer.
type lagging struct {
	Member  string          `json:"member"`
	Role    *client.Role    `json:"role"`
	Log     *uint64         `json:"last_index"`
	Missing *uint64         `json:"missing"`
	Applied *uint64         `json:"applied_index"`
	Waiting *uint64         `json:"waiting"`
	Contact *print.Duration `json:"last_contact_ms"`
}

var lag = &command.Command{
	Name: "lag", Hidden: true, Help: "Show how far each member is behind.",
	NotOnEtcd: "use `members`",
	Run: func(ctx context.Context, env *command.Env, _ []string) (any, error) {
		v, err := look(ctx, env)
		if err != nil {
			return nil, err
		}
		var last uint64
		for _, own := range v.own {
			last = max(last, own.Value.LastLogIndex)
		}
		all := make(aligned[lagging], len(v.own))
		for i, own := range v.own {
			row, s := &all[i], own.Value
			if row.Member, row.Contact = own.Member, v.member(i).Contact; own.Err == nil {
				row.Role, row.Log, row.Missing = &s.Role, &s.LastLogIndex, new(last-s.LastLogIndex)
				row.Applied, row.Waiting = &s.AppliedIndex, new(v.behind(s.AppliedIndex))
			}
		}
		return all, nil
	},
}

// hashRow is a row of `hash`.
type hashRow struct {
	Member   string  `json:"member"`
	Index    uint64  `json:"index"`
	Revision uint64  `json:"revision"`
	Hash     string  `json:"hash"`
	Error    *string `json:"error" head:",omitempty"`
}

// oneHash is the answer to `hash` about one member.
type oneHash struct{ hashRow }

// Plain implements print.Plainer.
func (h oneHash) Plain() string { return aligned[hashRow]{h.hashRow}.Plain() }

var hash = &command.Command{
	Name: "hash", Args: "[MEMBER|@all]", Hidden: true, Help: "Show the hash of a member's data, or compare all.",
	NotOnEtcd: diff.NotOnEtcd,
	Run: func(ctx context.Context, env *command.Env, args []string) (any, error) {
		if member := command.First(args); member != "@all" {
			h, err := env.Client.StateHash(ctx, strings.TrimPrefix(member, "@"), 0)
			return oneHash{hashRow{h.GetHeader().GetMember(), h.GetIndex(), h.GetHeader().GetRevision(), h.GetHash(), nil}}, err
		}
		answers, err := hashes(ctx, env)
		if err != nil {
			return nil, err
		}
		all := make(aligned[hashRow], len(answers))
		for i, a := range answers {
			if all[i] = (hashRow{a.Member, a.Value.Index, a.Value.Revision, a.Value.Hash, nil}); a.Err != nil {
				all[i].Error = new(reason(a.Err))
			}
		}
		_, err = judgeHashes(answers)
		return all, err
	},
}
