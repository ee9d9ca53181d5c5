package auth

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"kv/proto/pki"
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
