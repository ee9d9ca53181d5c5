package cluster

import (
	"context"
	"slices"
	"strings"

	"kv/client"
	"kv/repl/command"
	"kv/repl/condition"
	"kv/repl/print"
	"kv/repl/waiting"
)

var members = &command.Command{
	Name: "members", Help: "List the members and how far behind they are.",
	More: "APPLIED is the last log entry that a member has applied, BEHIND the number of committed\n" +
		"entries that it lacks, CONTACT the time since its last contact with the leader. The STATE is\n" +
		"  ok         the member answers\n" +
		"  joining    it answers, and is getting its first copy; then it gets a vote, unless it stays a learner\n" +
		"  starting   it is loading its data (only on a terminal)\n" +
		"  stalled    it answers, but has stored none of the entries that it lacks for 2 s\n" +
		"  late       it answers, but the leader gets no answer in time (only on a terminal)\n" +
		"  cut off    it answers, but the leader does not reach it\n" +
		"  no answer  it does not answer this client\n" +
		"  down       neither this client nor the leader reaches it",
	Example: "members",
	Run: func(ctx context.Context, env *command.Env, _ []string) (any, error) {
		v, err := look(ctx, env)
		if err != nil {
			return nil, err
		}
		if !v.FromLeader {
			env.Note("No leader is known. The list comes from %s.", v.Member)
		}
		v.forPerson = env.Screen && waiting.Attended(ctx)
		if v.forPerson {
			v.noteWhatStatesOmit(env)
		}
		all := make([]member, len(v.Members))
		for i := range all {
			all[i] = v.member(i)
		}
		return all, nil
	},
}

// noteWhatStatesOmit tells a person of the troubles that have no word in the column STATE.
func (v view) noteWhatStatesOmit(env *command.Env) {
	c := v.condition()
	omitted := c.Where(func(m condition.Member) bool {
		return slices.Contains([]condition.Trouble{
			condition.SlowDisk, condition.SlowLink, condition.DiskFailed, condition.Empty, condition.Unready,
			condition.Replaced, condition.Untrusted,
		}, m.Trouble)
	})
	if len(omitted) > 0 {
		env.Note("%s", strings.Join(c.Describe(omitted), " "))
	}
}

// member is a member in the list.
type member struct {
	Name        string          `json:"name"`
	Role        print.State     `json:"role"`
	Voter       bool            `json:"voter" head:"-"`
	State       print.State     `json:"state"`
	Address     string          `json:"address" spare:"4"`
	RaftAddress string          `json:"raft_address" head:"-"`
	Term        *uint64         `json:"term" spare:"2"` // nil if it is not known, as below
	Applied     *uint64         `json:"applied_index" spare:"3"`
	Behind      *uint64         `json:"behind" spare:"6"`
	Contact     *print.Duration `json:"last_contact_ms" spare:"5"`
	Version     string          `json:"version" spare:"1"`

	StaysLearner bool `json:"stays_learner" head:"-"`
}

// member describes a member by its own words, and by those of the leader where it does not
// answer.
func (v view) member(i int) member {
	seen, own := v.Members[i], v.Own[i]
	m := member{Name: seen.Name, Role: roleState(v.role(i)), Voter: seen.Voter, State: v.state(i),
		Address: seen.KVAddress, RaftAddress: seen.RaftAddress, Version: seen.Version, StaysLearner: seen.StaysLearner}
	if own.Err == nil && !condition.IsStarting(own.Value) {
		m.Version = own.Value.Self.Version // it may not have registered yet
		m.Term, m.Applied = new(own.Value.Term), new(own.Value.AppliedIndex)
		if v.Etcd {
			m.Applied = known(own.Value.AppliedIndex)
		}
	} else if v.FromLeader && !seen.NeverContacted {
		m.Applied = new(seen.AppliedIndex)
	}
	if m.Applied != nil && v.FromLeader { // only the leader knows what is committed
		m.Behind = new(v.behind(*m.Applied))
	}
	isImitated := v.Faults.Held && !v.reaches(i) // a playground that holds messages answers the heartbeats itself
	if v.FromLeader && !seen.NeverContacted && seen.Role != client.RoleLeader && !isImitated {
		m.Contact = new(print.Duration(seen.LastContact))
	}
	return m
}

// role returns the role that a member has by its own account, unless it has not noticed yet that
// another leads, or that it was promoted or demoted.
func (v view) role(i int) client.Role {
	seen, own := v.Members[i], v.Own[i]
	switch {
	case v.FromLeader && believesItVotes(own.Value) && !seen.Voter:
		return client.RoleLearner
	case v.FromLeader && own.Value.Role == client.RoleLearner && seen.Voter:
		return seen.Role
	case own.Err == nil && !(v.FromLeader && own.Value.Role == client.RoleLeader && seen.Role != client.RoleLeader):
		return own.Value.Role
	case v.FromLeader:
		return seen.Role
	case seen.Voter:
		return client.RoleUnknown
	default:
		return client.RoleLearner
	}
}

// believesItVotes reports whether a member follows or campaigns as a voter. It may have missed its demotion.
func believesItVotes(own client.Status) bool {
	return own.Role == client.RoleFollower || own.Role == client.RoleCandidate
}

func roleState(r client.Role) print.State {
	if r == client.RoleLeader {
		return print.State{Word: string(r), Mood: print.Good}
	}
	return print.State{Word: string(r)}
}

// isJoining reports whether a member that answers has yet to get its vote or, as a permanent learner, its first copy.
// Such a learner knows that it stays one only when it has applied the log up to its own joining.
func (v view) isJoining(i int) bool {
	listed, own := v.Members[i], v.Own[i].Value
	return !listed.Voter && (!listed.StaysLearner || (!own.Self.StaysLearner && !believesItVotes(own)))
}

// state returns the STATE of a member. Programs may rely on a fixed set of words, so only a person gets the finer ones.
func (v view) state(i int) print.State {
	answers, reached := v.Own[i].Err == nil, v.reaches(i)
	switch {
	case v.forPerson && condition.IsStarting(v.Own[i].Value):
		return print.State{Word: "starting", Mood: print.Warning}
	case answers && v.Members[i].Stalled && !v.Faults.HoldsAll(): // the state repeats what the list says
		return print.State{Word: "stalled", Mood: print.Warning}
	case answers && reached && v.FromLeader && v.isJoining(i):
		return print.State{Word: "joining", Mood: print.Warning}
	case answers && (reached || !v.FromLeader):
		return print.State{Word: "ok", Mood: print.Good}
	case v.forPerson && v.condition().Members[i].Trouble == condition.Late:
		return print.State{Word: "late", Mood: print.Warning}
	case answers:
		return print.State{Word: "cut off", Mood: print.Bad}
	case reached, !v.FromLeader, v.Etcd, v.forPerson && v.condition().Members[i].Trouble == condition.Silent:
		return print.State{Word: "no answer", Mood: print.Warning}
	default:
		return print.State{Word: "down", Mood: print.Bad}
	}
}
