//go:build slow

package news

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"kv/client"
	"kv/repl/command"
	"kv/repl/condition"
)

// cluster returns the condition of three members, with a letter for each: L leads, f follows, x refuses connections,
// c is cut off from the leader, p is frozen, s has a slow disk, and d has a slow link.
func cluster(letters string) condition.Condition {
	f := condition.Facts{Membership: client.Membership{FromLeader: strings.Contains(letters, "L")}}
	f.ClusterID = "first"
	for i, letter := range letters {
		m := client.MemberStatus{Role: client.RoleFollower, Voter: true, Reachable: letter != 'x' && letter != 'c'}
		m.Name = fmt.Sprint("n", i+1)
		m.KVAddress = m.Name + ":8080"
		own := command.Answer[client.Status]{Member: m.Name}
		own.Value.Member = m.Name
		switch letter {
		case 'L':
			m.Role, own.Value.Role = client.RoleLeader, client.RoleLeader
		case 'x':
			own.Err = client.ErrUnreachable.WithCause(syscall.ECONNREFUSED)
		case 'p':
			own.Err = client.ErrTimeout
		case 'd':
			m.SlowRoundTrip = time.Second
		case 's':
			own.Value.SlowSync = time.Second
		}
		f.Members, f.Own = append(f.Members, m), append(f.Own, own)
	}
	return condition.Assess(f)
}

// prompt looks at a cluster as the real prompt does: when the cluster changes, and when the Teller asks for it.
type prompt struct {
	Teller
	now    time.Time
	told   []string
	term   uint64 // rises with each election
	entry  uint64 // the last one in the logs
	leader string
	gap    string // what `why` says
}

// see shows the prompt a condition for a time.
func (p *prompt) see(letters string, lasts time.Duration) {
	c := cluster(letters)
	if c.Leader != "" && c.Leader != p.leader {
		p.term++
	}
	c.Term, c.LastEntry, p.leader = p.term, p.entry, c.Leader
	for end := p.now.Add(lasts); ; {
		text, again := p.Next(p.now, c, func() string { return p.gap })
		if text != "" {
			p.told = append(p.told, text)
		}
		if p.now = p.now.Add(again); again == 0 || p.now.After(end) {
			p.now = end
			return
		}
	}
}

// While the person types commands, a leader may be elected and lost between two conditions that the Teller gets.
func TestLeaderBetweenTwoLooksEndsOutage(t *testing.T) {
	t.Parallel()
	p := prompt{now: time.Now()}
	p.see("Lff", time.Second)
	p.see("xxf", time.Minute)
	p.see("xff", time.Second)
	p.term++
	p.see("xxf", 10*time.Second)
	p.see("xfL", time.Second)
	if last := p.told[len(p.told)-1]; !strings.Contains(last, "after at least 8 s without a leader") {
		t.Errorf("the news is %q", last)
	}
}

// A higher term alone is only a failed election. With a new entry, that term has had a leader.
func TestNewEntryShowsALeaderBetweenTwoLooks(t *testing.T) {
	t.Parallel()
	for entries, want := range []string{"after about 70 s", "after at least 8 s"} {
		p := prompt{now: time.Now()}
		p.see("Lff", time.Second)
		p.see("xff", time.Minute)
		p.term, p.entry = p.term+2, uint64(entries)
		p.see("xff", 10*time.Second)
		p.see("xfL", time.Minute)
		if told := strings.Join(p.told, " "); !strings.Contains(told, want+" without a leader") {
			t.Errorf("with %d new entries, the news is %q", entries, told)
		}
	}
}

// The prompt may see the term of a leader during its election, and its entry only after it has gone.
func TestNewEntryShowsALeaderOfAKnownTerm(t *testing.T) {
	t.Parallel()
	p := prompt{now: time.Now()}
	p.see("Lff", time.Second)
	p.term++
	p.see("xff", time.Minute)
	p.entry++
	p.see("xff", 10*time.Second)
	p.see("xfL", time.Minute)
	if told := strings.Join(p.told, " "); !strings.Contains(told, "after at least 8 s without a leader") {
		t.Errorf("the news is %q", told)
	}
}

// A leader that hands over at once must not make a long outage look like that handover.
func TestUnseenLeaderEndsOutage(t *testing.T) {
	t.Parallel()
	p := prompt{now: time.Now(), gap: "0.1 ms"}
	p.see("Lff", time.Minute)
	p.see("fxx", 9*time.Second)
	p.term++
	p.see("fLf", time.Minute)
	if told := strings.Join(p.told, " "); !strings.Contains(told, "n2 leads now, after about 9 s") {
		t.Errorf("the news is %q", told)
	}
}

func TestHiccupOfANewLeaderIsNoOutage(t *testing.T) {
	t.Parallel()
	p := prompt{now: time.Now()}
	p.see("Lff", time.Minute)
	p.see("fxx", 9*time.Second)
	p.see("fLf", 100*time.Millisecond)
	p.see("cLc", 900*time.Millisecond)
	p.see("fLf", time.Minute)
	if told := strings.Join(p.told, " "); !strings.Contains(told, "n2 leads now, after about 9 s") {
		t.Errorf("the news is %q", told)
	}
}

func TestOutageAfterAFrozenLeaderIsALowerBound(t *testing.T) {
	t.Parallel()
	p := prompt{now: time.Now()}
	p.see("Lff", time.Minute)
	p.see("pff", 9*time.Second)
	p.see("fLf", time.Minute)
	if told := strings.Join(p.told, " "); !strings.Contains(told, "n2 leads now, after at least 7 s") {
		t.Errorf("the news is %q", told)
	}
}

// The disk of n1 hangs, so n1 still leads in its old term when its successor n2 has stepped down.
func TestLeaderOfAnOlderTermEndsNoOutage(t *testing.T) {
	t.Parallel()
	p := prompt{now: time.Now()}
	p.see("Lff", time.Minute)
	p.see("fLf", time.Minute)
	p.term, p.leader = 1, "n1"
	p.see("Lcx", 11*time.Second)
	p.see("Lfx", time.Minute)
	if last := p.told[len(p.told)-1]; !strings.Contains(last, "n1 leads now.") {
		t.Errorf("the news is %q", p.told)
	}
}

func TestNews(t *testing.T) {
	t.Parallel()
	const short, long = 100 * time.Millisecond, time.Minute
	type phase struct {
		letters string
		lasts   time.Duration
	}
	const gone = "n3 refuses connections, and the leader does not reach it. 2 of 3 voters are left, so writes go on."
	for name, c := range map[string]struct {
		hush   *Hush
		phases []phase
		want   []string
	}{
		"nothing": {phases: []phase{{"Lff", long}}},
		"gone and back": {phases: []phase{{"Lfx", long}, {"Lfc", time.Second}, {"Lff", long}},
			want: []string{gone, "n3 is back."}},
		"back with old round trips": {phases: []phase{{"Lfx", long}, {"Lfd", time.Second}, {"Lff", long}},
			want: []string{gone, "n3 is back."}},
		"a hiccup":   {phases: []phase{{"Lfc", short}, {"Lff", long}}},
		"a handover": {phases: []phase{{"fLf", long}}, want: []string{"n2 leads now."}},
		"a failover is one message": {phases: []phase{{"xff", short}, {"xLf", long}}, want: []string{
			"n1 refuses connections, and the leader does not reach it. n2 leads now, after about 1 s without a " +
				"leader. " +
				"2 of 3 voters are left, so writes go on.",
		}},
		"a new leader reaches a follower late": {
			phases: []phase{{"xff", 2 * short}, {"xLc", 2 * short}, {"xLf", long}},
			want: []string{"n1 refuses connections, and the leader does not reach it. " +
				"n2 leads now, after about 1 s without a leader. 2 of 3 voters are left, so writes go on."},
		},
		"the majority is lost and regained": {
			phases: []phase{{"Lxx", time.Second}, {"fxx", 9 * time.Second}, {"ffx", short}, {"Lfx", long}},
			want: []string{
				"n2 and n3 refuse connections, and the leader does not reach them. " +
					"1 of 3 voters is left, and 2 are needed, so nothing can be written.",
				"n2 is back. The majority is back. n1 leads again, after about 10 s without a leader.",
			},
		},
		"a member is not back because no leader misses it": {
			phases: []phase{{"Lfc", long}, {"fff", time.Second}, {"Lfc", long}},
			want: []string{"n3 answers this shell, but is cut off from the leader. 2 of 3 voters are left, so " +
				"writes go on."},
		},
		"no election succeeds": {phases: []phase{{"fff", long}}, want: []string{
			"All voters answer this shell, but they have no leader, so writes wait.",
		}},
		"a slow disk": {phases: []phase{{"Lsf", long}, {"Lff", time.Second}, {"Lsf", long}, {"Lff", long}},
			want: []string{
				"n2 has a slow disk: a sync takes 1.00 s. Writes go on.", "n2 is fast again.",
			}},
		"a new leader reaches a node late that the person has started": {hush: &Hush{Recoveries: election, Leader: -1},
			phases: []phase{{"fff", time.Second}, {"Lcf", time.Second}, {"Lff", long}}},
		"the end of a trouble that was told is told, too": {hush: &Hush{Recoveries: election, Leader: -1},
			phases: []phase{{"Lff", short}, {"Lfx", time.Second}, {"Lff", long}}, want: []string{gone, "n3 is back."}},
		"the person has killed the leader": {hush: &Hush{Recoveries: time.Second, Leader: -1},
			phases: []phase{{"xff", short}, {"xLf", long}},
			want:   []string{"n2 leads now, after about 1 s without a leader."}},
		"another trouble follows a command": {hush: &Hush{Recoveries: time.Second, Leader: -1},
			phases: []phase{{"Lff", short}, {"Lfx", long}}, want: []string{gone}},
		"a lesson": {hush: &Hush{long, long, long},
			phases: []phase{{"xff", time.Second}, {"xLf", time.Second}, {"fLf", long}}},
	} {
		p := prompt{now: time.Unix(1, 0)}
		p.see("Lff", long)
		if c.hush != nil {
			p.Hush(*c.hush)
		}
		for _, ph := range c.phases {
			p.see(ph.letters, ph.lasts)
		}
		if got, want := strings.Join(p.told, "\n"), strings.Join(c.want, "\n"); got != want {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, want)
		}
	}
}

// A member that comes and goes each second for two minutes gets a few messages, and then summaries.
func TestFlapping(t *testing.T) {
	t.Parallel()
	p := prompt{now: time.Unix(1, 0)}
	for range 60 {
		p.see("Lff", time.Second)
		p.see("Lfx", time.Second)
	}
	p.see("Lff", time.Minute)
	last := p.told[len(p.told)-1]
	if len(p.told) > 10 || !strings.HasSuffix(last, "changes of n3. Now: All members are well. n1 leads.") {
		t.Errorf("the news:\n%s", strings.Join(p.told, "\n"))
	}
	p.told = nil
	p.see("Lfx", time.Minute)
	if len(p.told) != 1 || !strings.HasPrefix(p.told[0], "n3 refuses") {
		t.Errorf("after a calm minute, the news is %q", p.told)
	}
}

func TestAnotherClusterIsNoNews(t *testing.T) {
	t.Parallel()
	p := prompt{now: time.Unix(1, 0)}
	p.see("Lff", time.Second)
	other := cluster("xLf")
	other.ClusterID = "second"
	for _, later := range []time.Duration{0, time.Minute} {
		if text, _ := p.Next(p.now.Add(later), other, nil); text != "" {
			t.Errorf("the news is %q", text)
		}
	}
}
