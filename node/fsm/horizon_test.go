package fsm

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

func readGrants(prefixes ...string) *kvv1.Grants {
	grants := new(kvv1.Grants)
	for _, prefix := range prefixes {
		grants.Read = append(grants.Read, []byte(prefix))
	}
	return grants
}

func addUserCommand(id uint64, grants *kvv1.Grants) *kvv1.Command {
	return &kvv1.Command{Op: &kvv1.Command_AddUser{AddUser: &kvv1.User{Name: "ann", Id: id, Grants: grants}}}
}

func setGrantsCommand(grants *kvv1.Grants) *kvv1.Command {
	return &kvv1.Command{Op: &kvv1.Command_SetGrants{SetGrants: &kvv1.SetGrantsCommand{Name: "ann", Grants: grants}}}
}

var removeAnn = &kvv1.Command{Op: &kvv1.Command_RemoveUser{RemoveUser: &kvv1.RemoveUserCommand{Name: "ann"}}}

// listAt returns a transaction that lists a key at a revision.
func listAt(key string, revision uint64) *kvv1.TxnRequest {
	list := &kvv1.ListRequest{Range: &kvv1.Range{From: []byte(key), To: []byte(key + "\x00")}, Revision: revision}
	return &kvv1.TxnRequest{Success: []*kvv1.RequestOp{{Request: &kvv1.RequestOp_List{List: list}}}}
}

// horizonRig has one user, whose grants change. It follows each key by itself, and knows nothing of inherited prefixes.
type horizonRig struct {
	t      *testing.T
	random *rand.Rand
	m      *Machine
	user   uint64
	// since has the keys that the user may read, and since when without a break.
	since     map[string]uint64
	compacted uint64
	// states has the values by revision and key. A value names its revision.
	states map[uint64]map[string]string
}

var (
	horizonKeys     = []string{"a/b/1", "a/b/2", "a/c", "d"}
	horizonPrefixes = []string{"", "a", "a/", "a/b/", "a/b/1", "a/c", "d"}
)

func (g *horizonRig) pick(all []string) string { return all[g.random.IntN(len(all))] }

// apply applies a command, and records the keys after it.
func (g *horizonRig) apply(c *kvv1.Command) Result {
	result, state := results(g.t, g.m, must(c))[0], make(map[string]string)
	for _, key := range horizonKeys {
		if it := g.m.state.get([]byte(key)); it != nil {
			state[key] = string(it.Value)
		}
	}
	g.states[g.m.Revision()] = state
	return result
}

// grant gives the user random grants, and at times a new ID.
func (g *horizonRig) grant() {
	grants := readGrants([]string{g.pick(horizonPrefixes), g.pick(horizonPrefixes)}[g.random.IntN(3):]...)
	grants.Admin = g.random.IntN(20) == 0
	if g.user == 0 || g.random.IntN(10) == 0 {
		g.user, g.since = g.user+1, make(map[string]uint64)
		g.apply(removeAnn)
		g.apply(addUserCommand(g.user, grants))
	} else {
		g.apply(setGrantsCommand(grants))
	}
	for _, key := range horizonKeys {
		_, couldRead := g.since[key]
		covers := func(prefix []byte) bool { return strings.HasPrefix(key, string(prefix)) }
		switch {
		case !grants.GetAdmin() && !slices.ContainsFunc(grants.GetRead(), covers):
			delete(g.since, key)
		case grants.GetAdmin() || g.m.Version() < kvv1.Version7:
			g.since[key] = 0
		case !couldRead:
			g.since[key] = g.m.Revision()
		}
	}
}

func (g *horizonRig) step() {
	revision := 1 + g.random.Uint64N(g.m.Revision())
	switch x := g.random.IntN(100); {
	case x < 45:
		g.apply(putCommand(g.pick(horizonKeys), fmt.Sprint(g.m.Revision()+1)))
	case x < 60:
		r := prefixed(g.pick(horizonKeys))
		g.apply(deleteRange(r.From, r.To))
	case x < 85:
		g.grant()
	case x < 90:
		g.apply(raiseTo(kvv1.Version7))
	case x < 93 && g.m.Version() >= kvv1.Version7:
		err := g.apply(compactCommand(revision)).Err
		if (err == nil) != (revision > max(g.compacted, 1)) {
			g.t.Fatalf("a compaction at %d after one at %d: %v", revision, g.compacted, err)
		}
		g.compacted = max(g.compacted, revision)
	default:
		g.m = restored(g.t, persisted(g.t, g.m))
	}
}

// check tries each read of a key at a revision. It must be right from the horizon on, and refused before.
func (g *horizonRig) check(key string, revision, horizon uint64) {
	v, want := g.m.ViewFor(g.user), g.states[revision][key]
	defer v.Release()
	judge := func(read string, err error, value func() []byte) {
		if isRefused := errors.Is(err, ErrCompacted); isRefused != (revision < horizon) {
			g.t.Fatalf("%s of %s at %d, with the horizon %d: %v", read, key, revision, horizon, err)
		}
		if err == nil && string(value()) != want {
			g.t.Fatalf("%s of %s at %d gives %q, want %q", read, key, revision, value(), want)
		}
	}
	listed := func(response any) []byte {
		for _, kv := range response.(*kvv1.TxnResponse).GetResponses()[0].GetList().GetKvs() {
			return kv.GetValue()
		}
		return nil
	}
	keys, err := v.KeysIn(KeyRange(key), revision)
	judge("a get", err, func() []byte { return keys.Get([]byte(key)).Message(false).GetValue() })
	response, err := v.Txn(listAt(key, revision))
	judge("a list", err, func() []byte { return listed(response) })
	_, _, err = v.Differences(KeyRange(key), revision, 0, "", Undoer{})
	judge("a comparison", err, func() []byte { return []byte(want) })

	logged := g.apply(&kvv1.Command{User: g.user, Op: &kvv1.Command_Txn{Txn: listAt(key, revision)}})
	judge("a list in the log", logged.Err, func() []byte { return listed(logged.Response) })
	if g.random.IntN(10) == 0 {
		revert := revertCommand(key, revision)
		revert.User = g.user
		judge("a revert", g.apply(revert).Err, func() []byte { return []byte(g.states[g.m.Revision()][key]) })
	}
}

// checkHistory fails unless the history has the version at the horizon, and all later ones.
func (g *horizonRig) checkHistory(key string, horizon uint64) {
	v := g.m.ViewFor(g.user)
	defer v.Release()
	var got, want []string
	v.History([]byte(key), func(c Change) bool {
		got = append(got, string(c.Item.Value))
		return true
	})
	for revision := v.Revision(); revision >= horizon; revision-- {
		want = append(want, g.states[revision][key])
	}
	want = slices.Compact(want)
	// A deletion at the revision of a compaction is listed, but not one at the revision of a grant.
	listsDeletion := horizon > g.since[key] && g.states[horizon-1][key] != ""
	if want[len(want)-1] == "" && !listsDeletion {
		want = want[:len(want)-1]
	}
	if !slices.Equal(slices.Compact(got), want) {
		g.t.Fatalf("the history of %s with the horizon %d is %q, want %q", key, horizon, got, want)
	}
}

// A user sees exactly those versions of a key that existed at the grant and at the last compaction, or later. The
// cluster begins at version 6, whose grants have the whole past.
func TestHorizon(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for seed := range uint64(testsched.Size(t, 30, 1000)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			g := &horizonRig{
				t: t, random: rand.New(rand.NewPCG(seed, 2)), m: atVersion(t, kvv1.Version6),
				states: make(map[uint64]map[string]string),
			}
			g.grant()
			for range 150 {
				g.step()
				key := g.pick(horizonKeys)
				since, mayRead := g.since[key]
				if !mayRead {
					continue
				}
				horizon := max(since, g.compacted, 1)
				g.checkHistory(key, horizon)
				g.check(key, max(horizon-1, 1), horizon)
				g.check(key, horizon, horizon)
				g.check(key, 1+g.random.Uint64N(g.m.Revision()), horizon)
			}
		})
	}
}

// A write may be authorized, and then come after the end of its user's grant in the log.
func TestLateWriteReadsNoPast(t *testing.T) {
	t.Parallel()
	for _, end := range []*kvv1.Command{removeAnn, setGrantsCommand(readGrants())} {
		m := atVersion(t, kvv1.Version7)
		at(t, m, 1, putCommand("k", "secret"), putCommand("k", "public"), addUserCommand(1, readGrants("k")), end)
		late := &kvv1.Command{User: 1, Op: &kvv1.Command_Txn{Txn: listAt("k", 2)}}
		if r := results(t, m, must(late))[0]; r.Err != ErrCompacted {
			t.Errorf("after {%v}: %s", end, showResult(r))
		}
	}
}

// A compaction at version 6 has left nothing to remove, but the version that revision 3 has replaced is still shown.
func TestCompactionAtTheOldestRevisionHides(t *testing.T) {
	t.Parallel()
	m := atVersion(t, kvv1.Version6)
	at(t, m, 1, putCommand("k", "secret"), putCommand("k", "public"), compactCommand(3), raiseTo(kvv1.Version7))
	for _, isShown := range []bool{true, false} {
		v := m.View()
		_, err := v.KeysIn(KeyRange("k"), 2)
		v.Release()
		if (err == nil) != isShown {
			t.Errorf("shown: %t, but a read has the error %v", isShown, err)
		}
		if r := results(t, m, must(compactCommand(3)))[0]; (r.Err == nil) != isShown {
			t.Errorf("shown: %t, but a compaction has the error %v", isShown, r.Err)
		}
	}
}

func TestBackupHasNoGrantRevisions(t *testing.T) {
	t.Parallel()
	m := atVersion(t, kvv1.Version7)
	at(t, m, 1, putCommand("k", ""), addUserCommand(1, readGrants("k")))
	var users []*kvv1.User
	_, parts := m.Backup("")
	for part := range parts {
		users = append(users, part.GetUsers()...)
	}
	if len(users) != 1 || len(users[0].GetGrantRevisions()) != 0 {
		t.Errorf("the backup has the users %v", users)
	}
	if stored := m.Users().User("ann"); len(stored.GetGrantRevisions()) != 1 {
		t.Errorf("the backup has changed the user to %v", stored)
	}
}
