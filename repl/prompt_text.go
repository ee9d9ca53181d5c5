package repl

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/fatih/color"

	"kv/client"
	"kv/internal/words"
	"kv/repl/advice"
	"kv/repl/condition"
	"kv/repl/print"
)

// promptText is the prompt for the condition of a cluster. where tells the cluster from others of its name, and may be
// empty. running is what goes on in the background. width is that of the terminal, or 0.
//
// If the part about the cluster would take more than three fifths of a row, it loses the role, and then the member with
// its term. It never cuts a name, and always says which cluster gets the next command.
func promptText(c condition.Condition, where string, running []string, width int) string {
	var before strings.Builder
	for _, text := range running {
		before.WriteString(print.Dim("["+print.Visible(text)+"]") + " ")
	}
	if c.Via.Raft != nil && c.Via.Raft.PlainElections {
		before.WriteString(color.CyanString("[paper's rules]") + " ")
	}
	if where != "" {
		where = "@" + print.Visible(where)
	}
	if c.Via.Member == "" {
		return before.String() + color.RedString(silenceText(c)) + where + "> "
	}
	cluster, member := print.Visible(c.ClusterName)+where, color.New(color.Bold).Sprint(print.Visible(c.Via.Member))
	var text string
	for _, middle := range []string{
		fmt.Sprintf(" %s[%s] t%d ", member, roleText(c.Via), c.Via.Term),
		fmt.Sprintf(" %s t%d ", member, c.Via.Term),
		" ",
	} {
		text = cluster + middle + votersText(c) + "> "
		if print.Width(text) <= cmp.Or(width, 80)*3/5 {
			break
		}
	}
	return before.String() + text
}

// silenceText says why no member has sent its status.
func silenceText(c condition.Condition) string {
	switch {
	case c.IsUnready():
		return "(waiting for a leader)"
	case c.OtherCluster() != "":
		return "(another cluster answers)"
	case c.UntrustedNode() != "":
		return "(an untrusted node answers)"
	}
	return "(no member answers)"
}

// roleText returns the role of a member. As on the page, a candidate that only asks for pre-votes is a pre-candidate:
// unlike the candidate of the Raft paper, it has not raised its term.
func roleText(s client.Status) string {
	switch {
	case condition.IsStarting(s):
		return color.YellowString("starting")
	case s.Role == client.RoleLeader:
		return color.GreenString(string(s.Role))
	case s.Role == client.RoleFollower, s.Role == client.RoleLearner && !s.IsJoining():
		return string(s.Role)
	case s.Raft != nil && s.Raft.Candidacy != nil && s.Raft.Candidacy.PreVote:
		return color.YellowString("pre-candidate")
	}
	return color.YellowString(string(s.Role))
}

// votersText says how many voters and permanent learners are reachable, and what stops or delays writes.
func votersText(c condition.Condition) string {
	text := fmt.Sprintf("%d/%d", c.Reachable, c.Voters)
	slow := c.Where(func(m condition.Member) bool { return m.Voter && m.Trouble.IsSlow() })
	stalled := c.Where(func(m condition.Member) bool { return m.Voter && m.Idle && !m.Trouble.IsSlow() })
	away := c.Where(func(m condition.Member) bool { return m.StaysLearner && !m.InContact })
	if learners := len(c.Learners()); len(away) > 0 {
		text += fmt.Sprintf(" +%d/%s", learners-len(away), words.Count(learners, "learner"))
	} else if learners > 0 {
		text += " +" + words.Count(learners, "learner")
	}
	if len(stalled) > 0 {
		text += fmt.Sprintf(" (%d stalled)", len(stalled))
	}
	if len(slow) > 0 {
		text += fmt.Sprintf(" (%d slow)", len(slow))
	}
	switch outlook := c.Outlook(); {
	case c.Voters == 0 && condition.IsStarting(c.Via): // the other members may well have a leader
		return color.YellowString("STARTING")
	case c.Voters == 0:
		return color.RedString("NO LEADER")
	case outlook == condition.Unknown: // etcd does not tell this user
		return text
	case outlook == condition.NoMajority:
		return color.RedString("NO QUORUM " + text)
	case outlook == condition.NoLeader && c.Leader == "":
		return color.RedString("NO LEADER " + text)
	case outlook != condition.Writable:
		return color.RedString(text)
	case len(stalled)+len(slow)+len(away) > 0 || c.Reachable < c.Voters:
		return color.YellowString(text)
	}
	return color.GreenString(text)
}

// greeting describes the condition of the cluster and, to a newcomer, what to try.
func greeting(c condition.Condition, addresses []string, playground, newcomer bool) []string {
	up := fmt.Sprintf("%d of %d voters are up.", c.Reachable, c.Voters)
	state := fmt.Sprintf("Cluster %s has no leader; %s", c.ClusterName, up)
	switch {
	case condition.IsStarting(c.Via) && c.Voters == 0:
		return []string{print.Visible(c.Via.Member) + " is starting. The prompt changes when it has loaded its data."}
	case c.Via.Role == client.RoleWaiting && c.Voters == 0:
		return []string{c.Via.Member + " does not belong to a cluster yet. `health` says what to do."}
	case c.IsUnready():
		return []string{"The member runs, but needs a leader to check this shell's user. " +
			"If other members are down, start them. The prompt changes when there is a leader."}
	case c.Outlook() == condition.NoAnswer:
		return strings.Split(advice.NoAnswer(addresses), "\n")
	case c.Voters == 0 && !c.IsEtcd:
		return []string{print.Visible(c.Via.Member) + " answers, but has not listed the members. See `health`."}
	case c.IsEtcd:
		state = "This is an etcd cluster; " + up + " Commands without a counterpart in etcd say so."
	case c.Leader == "" && c.MayHideMajority():
		state = fmt.Sprintf("Cluster %s: this shell finds no leader; %d of %d voters answer it.",
			c.ClusterName, c.Reachable, c.Voters)
	case c.Leader != "":
		state = fmt.Sprintf("Cluster %s: %s is the leader, %s", c.ClusterName, c.Leader, up)
	}
	lines := []string{print.Visible(state)}
	if trouble := c.Sentences(); trouble != nil {
		lines = append(lines, print.Visible(strings.Join(trouble, " ")))
	}
	if !newcomer {
		return lines
	}
	try := "Try `put color blue`, `get color` and `members`."
	switch {
	case c.IsEtcd: // somebody's data
		try = "Try `list`, `members` and `health`."
	case c.Outlook() != condition.Writable:
		try = "Try `health` and `why`."
	case playground:
		try = "Try `put color blue`, `kill n1`, `get color` and `why`. `learn` lists lessons."
	}
	return append(lines, try, "`help` lists the commands, Tab completes, Ctrl-D leaves.")
}
