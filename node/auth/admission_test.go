//go:build slow

package auth

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"kv/internal/pki"
)

// signer is a member with a key and, if it has joined, a chain.
type signer struct {
	*Keyring
	id string
}

func newSigner(name string) signer {
	k := &Keyring{key: pki.NewKey()}
	return signer{k, name + "@" + k.Incarnation()}
}

// admits returns a new member that has joined a cluster at an entry of term 2.
func (s signer) admits(t testing.TB, name, clusterID string, index uint64) signer {
	joined := newSigner(name)
	chain, err := s.admit(clusterID, admission{Member: joined.id, Term: 2, Index: index})
	if err != nil {
		t.Fatal(err)
	}
	joined.admissions.Store(new(string(chain)))
	return joined
}

func (s signer) shown() []admission { return parseChain([]byte(s.chain())) }

func TestAdmissionCountsOnlyForAnOlderLog(t *testing.T) {
	n1 := newSigner("n1")
	n2 := n1.admits(t, "n2", "c", 10)
	n3 := n2.admits(t, "n3", "c", 20)
	changed := func(change func(*admission)) []admission {
		chain := n2.shown()
		change(&chain[0])
		return chain
	}
	view := func(term, index uint64, members ...string) View { return View{"c", members, term, index} }
	for name, tc := range map[string]struct {
		view  View
		chain []admission
		want  []string // besides the members of the view
	}{
		"missed a join":             {view(2, 9, n1.id), n2.shown(), []string{n2.id}},
		"missed two":                {view(2, 9, n1.id), n3.shown(), []string{n2.id, n3.id}},
		"longer log, earlier term":  {view(1, 99, n1.id), n2.shown(), []string{n2.id}},
		"knows only the last":       {view(2, 15, n2.id), n3.shown(), []string{n3.id}},
		"holder is removed":         {view(2, 10, n1.id), n2.shown(), nil},
		"shorter log, later term":   {view(3, 5, n1.id), n2.shown(), nil},
		"signer is removed":         {view(2, 15, n1.id), n3.shown(), nil},
		"signer is a stranger":      {view(2, 9, n1.id), newSigner("n1").admits(t, "n2", "c", 10).shown(), nil},
		"a link is missing":         {view(2, 9, n1.id), n3.shown()[1:], nil},
		"another cluster":           {view(2, 9, n1.id), n1.admits(t, "n2", "other", 10).shown(), nil},
		"another holder is written": {view(2, 9, n1.id), changed(func(a *admission) { a.Member = n3.id }), nil},
		"a later index is written":  {view(2, 10, n1.id), changed(func(a *admission) { a.Index++ }), nil},
		"a later term is written":   {view(2, 10, n1.id), changed(func(a *admission) { a.Term++ }), nil},
	} {
		if got := tc.view.with(tc.chain)[len(tc.view.Members):]; !slices.Equal(got, tc.want) {
			t.Errorf("%s: admits %q, want %q", name, got, tc.want)
		}
	}
}

// n2 has joined at entry 10, and was told of n1. By then, the members "gone" and an earlier n2 had been removed.
func TestMemberWithoutLogAdmitsOnlyLaterMembers(t *testing.T) {
	n1 := newSigner("n1")
	gone, predecessor := n1.admits(t, "gone", "c", 5), n1.admits(t, "n2", "c", 7)
	n2, n3 := n1.admits(t, "n2", "c", 10), n1.admits(t, "n3", "c", 20)
	var empty View
	view := func(term, index uint64, members ...string) View { return View{"c", members, term, index} }
	for name, tc := range map[string]struct {
		newest View
		caller signer
		want   bool
	}{
		"joined later":                    {empty, n3, true},
		"admitted by a later member":      {empty, n3.admits(t, "n4", "c", 30), true},
		"joined later, old view":          {view(2, 6, gone.id), n3, true},
		"removed before":                  {empty, gone, false},
		"removed before, old view":        {view(2, 4, n1.id), gone, false},
		"predecessor":                     {empty, predecessor, false},
		"admitted at the same entry":      {empty, n1.admits(t, "n4", "c", 10), false},
		"admitted by a removed member":    {empty, gone.admits(t, "n4", "c", 30), false},
		"old view has the removed signer": {view(2, 6, n1.id, gone.id), gone.admits(t, "n4", "c", 30), false},
		"admitted by the predecessor":     {empty, predecessor.admits(t, "n4", "c", 30), false},
		"admitted to another cluster":     {empty, n1.admits(t, "n4", "other", 30), false},
		"another key shows the admission": {empty, signer{n3.Keyring, newSigner("n3").id}, false},
		"newer view has its removal":      {view(2, 25, n1.id, n2.id), n3, false},
		"newer view lacks the signer":     {view(2, 15, n2.id), n3, false},
		"shorter view of a later term":    {view(3, 5, n1.id, n2.id), n3, false},
	} {
		tc.newest.ClusterID = "c"
		g := &Guard{Config: Config{
			Keyring: n2.Keyring,
			Members: func() []string { return []string{n2.id, n1.id} },
			Newest:  func() View { return tc.newest },
		}}
		member, key, _ := strings.Cut(tc.caller.id, "@")
		caller := Peer{Identity: pki.Identity{Kind: pki.Member, Name: member}, key: key}
		if got := g.admitted(tc.caller.shown(), caller); got != tc.want {
			t.Errorf("%s: admitted is %t", name, got)
		}
	}
}

func TestLongestChainFitsIntoHeaders(t *testing.T) {
	s := newSigner("n1")
	for i := range 2 * maxChain {
		s = s.admits(t, fmt.Sprintf("%064d", i), "c", 1<<63+uint64(i))
	}
	if links, size := len(s.shown()), len(s.chain())*4/3; links != maxChain || size > 6<<10 {
		t.Errorf("the chain has %d admissions, and %d bytes as Base64", links, size)
	}
}

// No chain admits anybody without the key of a member.
func FuzzAdmission(f *testing.F) {
	n1 := newSigner("n1")
	forged := newSigner("n1").admits(f, "n2", "c", 10).shown()
	f.Add([]byte(newSigner("n1").admits(f, "n2", "c", 10).chain()))
	forged[0].Signer = n1.admits(f, "n2", "c", 10).shown()[0].Signer
	claimed, _ := json.Marshal(forged)
	f.Add(claimed)
	f.Add([]byte(strings.Repeat("[", 100)))
	f.Fuzz(func(t *testing.T, data []byte) {
		if members := (View{ClusterID: "c", Members: []string{n1.id}}).with(parseChain(data)); len(members) > 1 {
			t.Errorf("admits %q", members[1:])
		}
	})
}
