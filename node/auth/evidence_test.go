//go:build slow

package auth

import (
	"slices"
	"testing"

	"kv/internal/pki"
	kvv1 "kv/proto/kv/v1"
)

// guardOf returns the guard of the only member of the cluster c. Its log lacks the entries above 10.
func guardOf(s signer) *Guard {
	return &Guard{Config: Config{
		Keyring: s.Keyring,
		Members: func() []string { return []string{s.id} },
		Newest:  func() View { return View{ClusterID: "c"} },
		Lacks:   func(index, _ uint64, _ string) bool { return index > 10 },
	}}
}

// A member stops if it believes that its disk is an old copy, or that another node has joined in a fork of its log.
func TestForkIsProvedOnlyByAMembersAdmissionForAMissingEntry(t *testing.T) {
	n1 := newSigner("n1")
	removed := n1.admits(t, "n2", "c", 5)
	for name, tc := range map[string]struct {
		caller signer
		want   bool
	}{
		"admitted at a missing entry":  {n1.admits(t, "n3", "c", 20), true},
		"removed":                      {removed, false},
		"admitted by a removed member": {removed.admits(t, "n3", "c", 20), false},
		"admitted by a stranger":       {newSigner("n1").admits(t, "n3", "c", 20), false},
		"admitted to another cluster":  {n1.admits(t, "n3", "other", 20), false},
	} {
		g, stopped := guardOf(n1), false
		g.Forgot = func(uint64, string) { stopped = true }
		g.checkOwnAdmissions(tc.caller.shown())
		believed := slices.Contains(g.joinedInFork(tc.caller.shown()), tc.caller.id)
		if stopped != tc.want || believed != tc.want {
			t.Errorf("%s: n1 stops: %t, and believes the caller: %t; both must be %t", name, stopped, believed, tc.want)
		}
	}
}

// n1 was recovered from the cluster old into the cluster new. Anybody can copy its signed statement about that, and can
// claim any IDs for later clusters.
func TestOnlyMembersOfTheSuccessorProveIt(t *testing.T) {
	n1 := newSigner("n1")
	statement := &kvv1.Predecessor{ClusterId: "old", Survivor: n1.id}
	if err := n1.SignPredecessor(statement, "new"); err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		caller signer
		later  []string
		want   bool
	}{
		"the survivor":                {n1, []string{"new"}, true},
		"a member of the successor":   {n1.admits(t, "n2", "new", 5), []string{"new"}, true},
		"another successor":           {n1, []string{"other"}, false},
		"a stranger":                  {newSigner("n2"), []string{"new"}, false},
		"a member of the old cluster": {n1.admits(t, "n2", "old", 5), []string{"new", "old"}, false},
	} {
		summary := &kvv1.LogSummary{Member: tc.caller.id, Admissions: []byte(tc.caller.chain())}
		if got := ProvesSuccessor(summary, statement, tc.later); got != tc.want {
			t.Errorf("%s proves that the cluster was replaced: %t, want %t", name, got, tc.want)
		}
	}
}

// With an external CA, no key tells a user from the member with the same name.
func TestNamesakeOfAnotherKindIsNotAccepted(t *testing.T) {
	user := Peer{Identity: pki.Identity{Kind: pki.User, Name: "n1"}}
	member := Peer{Identity: pki.Identity{Kind: pki.Member, Name: "n1"}}
	if user.Is("n1@key") || member.isUser(&kvv1.User{Name: "n1"}) {
		t.Error("a user passes for the member with the same name, or the reverse")
	}
}
