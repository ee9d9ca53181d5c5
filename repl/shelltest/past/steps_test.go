//go:build slow

package past

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"kv/repl/syntax"
)

// This file has what the users do. A step chooses a line, and takes its outcome from rules_test.go.

const folder = "app/"

// There are few keys and values, so that users meet and values recur. kv names so few keys in full.
var (
	keyNames = []string{folder + "k1", folder + "k2", folder + "k3"}
	values   = []string{"on", "off", "auto"}

	admin = &user{name: "root", isAdmin: true}
	users = []*user{{name: "ann"}, {name: "bob"}, {name: "eve"}, admin}
)

// steps has each kind of step, with its share of all steps. A step that is not possible yet does nothing.
var steps = []struct {
	share int
	take  func(r *run, u *user)
}{
	{20, (*run).put},
	{4, (*run).delete},
	{1, (*run).deleteFolder},
	{8, (*run).txn},
	{4, (*run).grant},
	{1, (*run).renew},
	{1, (*run).revoke},
	{6, (*run).wait},
	{2, (*run).backup},
	{24, (*run).undo},
	{8, (*run).revertBy},
	{4, (*run).revert},
	{3, (*run).restore},
	{3, (*run).changeGrants},
	{2, (*run).erase},
	{3, (*run).read},
}

// Time passes only in whole ticks. Each lease and TTL ends halfway between two ticks, and no two end at the same time.
// So it is never in doubt whether a key has expired, or whether two keys have the same expiry.
const tick = 4 * time.Second

// newTTL returns a time to live that ends within the next few ticks.
func (r *run) newTTL() time.Duration {
	ttl := time.Duration(r.random.IntN(16))*tick + tick/2
	for !r.reserveEnd(ttl) {
		ttl += tick
	}
	return ttl
}

// reserveEnd reports whether nothing else ends when a time to live does that begins now.
func (r *run) reserveEnd(ttl time.Duration) bool {
	isFree := !r.ends[r.record.now+ttl]
	r.ends[r.record.now+ttl] = true
	return isFree
}

func (r *run) wait(*user) {
	r.record.now += time.Duration(1+r.random.IntN(8)) * tick
	r.logf("# it is now %v", r.record.now)
	time.Sleep(time.Until(r.began.Add(r.record.now)))
	r.record.expire()
}

// ownLease returns a living lease of a user, or nil.
func (r *run) ownLease(u *user) *lease {
	own := slices.DeleteFunc(slices.Clone(r.record.leases), func(l *lease) bool {
		return l.owner != u || l.ends <= r.record.now
	})
	if len(own) == 0 {
		return nil
	}
	return r.oneOf(own)
}

func (r *run) grant(u *user) {
	ttl := r.newTTL()
	id, err := strconv.ParseUint(r.succeed(u, fmt.Sprint("lease grant ", ttl)), 10, 64)
	r.cluster.check(err)
	r.record.leases = append(r.record.leases, &lease{id, u, ttl, r.record.now + ttl})
}

func (r *run) renew(u *user) {
	if l := r.ownLease(u); l != nil && r.reserveEnd(l.ttl) {
		r.succeed(u, fmt.Sprint("lease renew ", l.id))
		l.ends = r.record.now + l.ttl
	}
}

func (r *run) revoke(u *user) {
	if l := r.ownLease(u); l != nil {
		r.succeed(u, fmt.Sprint("lease revoke ", l.id))
		l.ends = r.record.now
		before := len(r.record.keys)
		r.record.expire()
		if len(r.record.keys) < before {
			r.record.lastChange[u] = r.cluster.revision()
		}
	}
}

// newPut returns a random put of a key, and the state that it leads to.
func (r *run) newPut(u *user, key string) (line string, s state) {
	s.value = r.oneOf(values)
	line = "put " + key + " " + s.value
	switch l, kind := r.ownLease(u), r.random.IntN(4); {
	case kind == 0:
		ttl := r.newTTL()
		s.expires = r.record.now + ttl
		line += fmt.Sprint(" -ttl ", ttl)
	case kind <= 2 && l != nil:
		s.lease = l
		line += fmt.Sprint(" -lease ", l.id)
	}
	return line, s
}

// deletion returns the writes that delete keys. A key that does not exist is not written.
func (r *run) deletion(names ...string) keys {
	writes := keys{}
	for _, key := range names {
		if r.record.keys[key] != absent {
			writes[key] = absent
		}
	}
	return writes
}

func (r *run) put(u *user) {
	key := r.oneOf(keyNames)
	line, s := r.newPut(u, key)
	r.expect(u, line, outcome{writes: keys{key: s}})
}

func (r *run) delete(u *user) {
	key := r.oneOf(keyNames)
	r.expect(u, "delete "+key, outcome{writes: r.deletion(key)})
}

func (r *run) deleteFolder(u *user) {
	r.expect(u, "delete "+folder+" -prefix -y", outcome{writes: r.deletion(keyNames...)})
}

func (r *run) txn(u *user) {
	var lines []string
	writes := keys{}
	for _, i := range r.random.Perm(len(keyNames))[:2+r.random.IntN(len(keyNames)-1)] {
		key := keyNames[i]
		line, s := "delete "+key, absent
		if r.record.keys[key] == absent || r.random.IntN(4) > 0 {
			line, s = r.newPut(u, key)
		}
		lines, writes[key] = append(lines, line), s
	}
	r.expect(u, "txn "+syntax.Quote(strings.Join(lines, "; ")), outcome{writes: writes})
}

func (r *run) undo(u *user) {
	if len(r.record.revisions) == 0 {
		return
	}
	rev, isPartial := r.recent(r.record.revisions), r.random.IntN(3) == 0
	if r.random.IntN(2) == 0 { // people mostly take back their own writes
		u = rev.author
	}
	line := fmt.Sprintf("undo %d -y", rev.number)
	if isPartial {
		line += " -partial"
	}
	r.expectUndo(u, line, func() outcome { return r.record.undo(u, rev.number, isPartial) })
}

func (r *run) revertBy(u *user) {
	if !r.record.isSecured {
		return
	}
	author, since := r.oneOf(users), r.recent(r.record.moments).revision
	line := fmt.Sprintf("revert %s %d -prefix -by %s -y", folder, since, author.name)
	r.expectUndo(u, line, func() outcome { return r.record.revertBy(u, author, since) })
}

// expectUndo runs a line, and at times runs it again: "You can run each of these lines twice."
func (r *run) expectUndo(u *user, line string, rule func() outcome) {
	r.expectPlan(u, line, rule())
	if r.random.IntN(4) > 0 {
		return
	}
	r.compareStore()
	again := rule()
	if len(again.writes) > 0 {
		r.t.Errorf("%s: by the rules, a second run writes %v", line, again.writes)
	}
	r.expectPlan(u, line, again)
}

func (r *run) revert(u *user) {
	to := r.recent(r.record.moments)
	r.expectPlan(u, fmt.Sprintf("revert %s %d -prefix -y", folder, to.revision), r.record.revert(u, to))
}

func (r *run) backup(u *user) {
	b := backupOf(r.record.keys)
	b.file = syntax.Quote(filepath.Join(r.cluster.dir, fmt.Sprint(len(r.record.backups), ".kv")))
	r.succeed(u, "backup "+b.file+" "+folder)
	r.record.backups = append(r.record.backups, b)
}

func (r *run) restore(u *user) {
	if len(r.record.backups) > 0 {
		b := r.oneOf(r.record.backups)
		r.expectPlan(u, "restore "+b.file+" "+folder+" -y", r.record.restore(u, b))
	}
}

// changeGrants lets a user read some other prefixes, and then the folder again.
func (r *run) changeGrants(u *user) {
	if !r.record.isSecured || u.isAdmin {
		return
	}
	choices := append([]string{"", "app", folder, "other/"}, keyNames...)
	prefixes := []string{r.oneOf(choices), r.oneOf(choices[3:])}
	for _, read := range [][]string{prefixes, {folder}} {
		line := fmt.Sprintf("user set %s -y -write %s", u.name, folder)
		for _, prefix := range read {
			line += " -read " + syntax.Quote(prefix)
		}
		r.succeed(admin, line)
	}
	r.succeed(admin, "diff") // it waits until each member has applied the grants, by which that member authorizes
	r.record.regrant(u, prefixes, r.cluster.revision())
}

// erase erases the past of a key, and at times of the folder. It applies: "Only an admin may erase."
func (r *run) erase(u *user) {
	erased := []string{r.oneOf(keyNames)}
	line := "erase " + erased[0] + " -y"
	if r.random.IntN(4) == 0 {
		erased, line = keyNames, "erase "+folder+" -prefix -y"
	}
	if r.record.isSecured && !u.isAdmin {
		r.expect(u, line, outcome{code: exitFailed})
	}
	if !slices.ContainsFunc(erased, func(key string) bool { return r.record.keys[key] != absent }) {
		line += " -force" // "A key that neither exists nor is in the history needs -force"
	}
	r.succeed(admin, line)
	for _, key := range erased {
		r.record.erase(key)
	}
}

// read reads a key as it was at an earlier moment.
func (r *run) read(u *user) {
	key, then := r.oneOf(keyNames), r.recent(r.record.moments)
	want := answer{code: exitDone, out: then.keys[key].value}
	switch {
	case !r.record.maySee(u, key, then.revision):
		want = answer{code: exitFailed}
	case then.keys[key] == absent:
		want.code = exitNotFound
	}
	line := fmt.Sprintf("get %s -rev %d", key, then.revision)
	if got := r.do(u, line); got.code != want.code || got.out != want.out {
		r.t.Errorf("%s: it gives %q and exit code %d, but must give %q and %d",
			line, got.out, got.code, want.out, want.code)
	}
}
