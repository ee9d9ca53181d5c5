package fsm

import (
	"fmt"
	"slices"
	"testing"

	kvv1 "kv/proto/kv/v1"
)

func addUser(name string, id uint64) *kvv1.Command {
	return &kvv1.Command{Op: &kvv1.Command_AddUser{AddUser: &kvv1.User{Name: name, Id: id, Grants: &kvv1.Grants{Read: [][]byte{[]byte("a/")}}}}}
}

func makeAdmin(name string) *kvv1.Command {
	return &kvv1.Command{Op: &kvv1.Command_SetGrants{SetGrants: &kvv1.SetGrantsCommand{Name: name, Grants: &kvv1.Grants{Admin: true}}}}
}

func removeUser(name string) *kvv1.Command {
	return &kvv1.Command{Op: &kvv1.Command_RemoveUser{RemoveUser: &kvv1.RemoveUserCommand{Name: name}}}
}

// addToken adds a token that lasts 10 ms.
func addToken(hash, user string, now int64) *kvv1.Command {
	token := &kvv1.Token{Hash: []byte(hash), User: user, ExpiresMs: now + 10, ValidMs: 1000}
	return &kvv1.Command{Op: &kvv1.Command_AddToken{AddToken: &kvv1.AddTokenCommand{Token: token, NowMs: now}}}
}

func redeem(hash, key string, now int64) *kvv1.Command {
	return &kvv1.Command{Op: &kvv1.Command_RedeemToken{RedeemToken: &kvv1.RedeemTokenCommand{Hash: []byte(hash), Key: key, NowMs: now}}}
}

// by makes a command that of a user who is no admin.
func by(user uint64, c *kvv1.Command) *kvv1.Command {
	c.User, c.OwnLeasesOnly = user, true
	return c
}

// Each step runs on a machine that was restored from a snapshot, and must leave an earlier snapshot as it was.
func TestUsersAndTokens(t *testing.T) {
	m := New(Options{})
	for _, step := range []struct {
		what string
		c    *kvv1.Command
		want error
	}{
		{"a token without its user", addToken("t", "alice", 1), ErrUserNotFound},
		{"a user", addUser("alice", 1), nil},
		{"the same name", addUser("alice", 2), ErrUserExists},
		{"new grants", makeAdmin("alice"), nil},
		{"a token", addToken("t", "alice", 1), nil},
		{"a login", redeem("t", "key", 2), nil},
		{"the login repeated", redeem("t", "key", 3), nil},
		{"another key", redeem("t", "other", 3), ErrTokenUsed},
		{"too late", redeem("t", "key", 12), ErrTokenExpired},
		{"a later token", addToken("u", "alice", 12), nil},
		{"which has dropped the expired one", redeem("t", "key", 3), ErrTokenUnknown},
		{"the removal", removeUser("alice"), nil},
		{"a new user of that name", addUser("alice", 3), nil},
		{"with the token of the old one", redeem("u", "key", 13), ErrTokenUnknown},

		{"a member's token", addToken("m", "", 20), nil},
		{"its use", redeem("m", "key", 20), nil},
		{"the member", setMember("n2", "key", "a:1", "a:2"), nil},
		{"its removal", removeMember("n2", "key"), nil},
		{"its return", redeem("m", "key", 20), ErrTokenUnknown},

		{"a lease", by(3, inSession(grantCommand(1000), 1)), nil},
		{"another user with the same request ID", by(4, inSession(revokeCommand(1), 1)), ErrNotOwner},
		{"the owner", by(3, revokeCommand(1)), nil},
	} {
		before := m.TakeSnapshot()
		hash := before.Hash()
		if r := do(t, m, must(step.c)); r.Err != step.want {
			t.Errorf("%s: %v, want %v", step.what, r.Err, step.want)
		}
		if before.Hash() != hash {
			t.Errorf("%s has changed an earlier snapshot", step.what)
		}
		before.Release()
		m = restored(t, persisted(t, m))
	}
}

func TestOneLoginTooManyEndsTheOldest(t *testing.T) {
	m := New(Options{})
	do(t, m, must(addUser("alice", 1)))
	var keys []string
	for i := range maxUserKeys + 1 {
		keys = append(keys, fmt.Sprint(i))
		results(t, m, join(must(addToken(keys[i], "alice", 1)), must(redeem(keys[i], keys[i], 1))))
	}
	if got := m.Users().User("alice").GetKeys(); !slices.Equal(got, keys[1:]) {
		t.Errorf("keys %v", got)
	}
}

// An open stream keeps the grants with which it began, until it sees that its user has another version.
func TestEachChangeOfGrantsGivesTheUserANewVersion(t *testing.T) {
	t.Parallel()
	m := New(Options{})
	do(t, m, must(addUser("alice", 1)))
	prefix := [][]byte{[]byte("b/")}
	for _, grants := range []*kvv1.Grants{{Admin: true}, {Read: prefix, Write: prefix}, {Read: prefix}, {}} {
		before := m.Users().User("alice").GetVersion()
		change := &kvv1.SetGrantsCommand{Name: "alice", Grants: grants}
		do(t, m, must(&kvv1.Command{Op: &kvv1.Command_SetGrants{SetGrants: change}}))
		m = restored(t, persisted(t, m))
		if after := m.Users().User("alice").GetVersion(); after <= before {
			t.Errorf("open streams would keep their rights: with the grants {%v}, the version goes from %d to %d",
				grants, before, after)
		}
	}
}
