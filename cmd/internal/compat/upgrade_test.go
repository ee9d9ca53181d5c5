//go:build slow

package compat

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"kv/client"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/check"
	"kv/repl/load"
)

// upgrade is a cluster of three members under load.
type upgrade struct {
	place            // of its clients
	release, current string
	secured          bool
	roundTrip        time.Duration // between the members
	members          []*member
	load             *load.Load
	history          *check.History
}

// releaseVersion is the highest cluster version of the release.
const releaseVersion = kvv1.Version7

// keepsWayBack is the flag with which a cluster stays at the version of the release.
var keepsWayBack = fmt.Sprint("-max-cluster-version ", releaseVersion)

// A cluster of the release is upgraded member by member, as the manual says. Clients of both versions write all the
// time. One run has a delay between the members, at which leaders pipeline their appends.
func TestRollingUpgrade(t *testing.T) {
	release, current := programs(t)
	for name, u := range map[string]*upgrade{
		"open, with a delay": {roundTrip: 6 * time.Millisecond}, "secured": {secured: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			u.place, u.release, u.current = newPlace(t), release, current
			u.startRelease()
			u.startLoad()
			stopOldWriter := u.startOldWriter()
			n1, n2, n3 := u.members[0], u.members[1], u.members[2]

			u.restart(n3, current, "")
			u.ask(current, "transfer n3") // a new leader with old followers
			u.restart(n2, current, "")
			u.restart(n1, current, keepsWayBack)
			u.ask(current, "put held 1")
			u.ask(current, "snapshot n3") // for the release to read

			u.restart(n3, release, "")
			u.ask(release, "transfer n3") // an old leader with new followers
			u.awaitWrites()
			u.expectPlans()
			u.restart(n3, current, "")

			u.expectAdmission()
			u.restart(n1, current, "")
			u.awaitVersion(releaseVersion) // n4 runs the release
			u.restart(u.members[3], current, "")
			u.awaitVersion(kvv1.ProtocolVersion)
			u.expectPlans()
			if kvv1.ProtocolVersion > releaseVersion {
				u.expectRefusal(n2)
			} else {
				u.restart(n2, release, "") // the way back stays open
			}
			u.expectKeys(stopOldWriter())
			u.expectNoLoss()
		})
	}
}

// This version finds the login and the context that the release has saved, without a flag or a variable.
func TestLoginAndContextOfTheRelease(t *testing.T) {
	release, current := programs(t)
	admin, m, _ := startSingle(newPlace(t), pairing{release, release})
	token := admin.ask(release, "user add ada -read a/ -write a/")
	ada := newPlace(t)
	ada.ask(release, "login "+m.address+" -token "+token)
	m.stop()
	m.start(current, "")
	defer m.stop()
	admin.ask(current, "put a/1 one")

	if got := ada.ask(current, "get a/1"); got != "one" {
		t.Errorf("with the login, the value is %q", got)
	}
	ada.output(release, fmt.Sprintf("context add boss %s -credentials '%s/boss.pem'", m.address, admin.dir))
	ada.output(release, "context use boss")
	ada.ask(current, "put b/1 'only for boss'")
}

func (u *upgrade) startRelease() {
	first := u.newMember("n1").behind(u.roundTrip)
	u.members = []*member{first}
	if u.secured {
		first.start(u.release, "-bootstrap -secure")
		u.place = administrator(u.place, u.release, first)
	} else {
		first.start(u.release, "-bootstrap")
	}
	u.place = u.with("KV_ADDR=" + first.address)
	u.awaitVoters()
	for _, name := range []string{"n2", "n3"} {
		m := u.newJoiner(name).behind(u.roundTrip)
		m.start(u.release, "-join "+first.address)
		u.members = append(u.members, m)
		u.awaitVoters()
	}
	u.place = u.with(fmt.Sprintf("KV_ADDR=%s,%s,%s", first.address, u.members[1].address, u.members[2].address))
	u.ask(u.release, "put before v -ttl 1h")
}

func (u *upgrade) newJoiner(name string) *member {
	if u.secured {
		return u.with("KV_TOKEN=" + u.ask(u.release, "token")).newMember(name)
	}
	return u.newMember(name)
}

// awaitVoters waits until the members, and no others, vote and follow the leader. It asks with the release, whose
// clients must work all the time.
func (u *upgrade) awaitVoters() {
	u.t.Helper()
	u.await("all members", func() bool {
		var members []struct{ Role string }
		ok := u.decode(u.release, "members", &members) && len(members) == len(u.members)
		for i := 0; ok && i < len(members); i++ {
			ok = (members[i].Role == "leader" || members[i].Role == "follower") &&
				u.run(u.release, "list none/ -at "+u.members[i].name).code == 0
		}
		return ok
	})
}

func (u *upgrade) startLoad() {
	credentials := ""
	if u.secured {
		credentials = filepath.Join(u.dir, "boss.pem")
	}
	c, err := client.Dial([]string{u.members[0].address, u.members[1].address, u.members[2].address},
		client.WithCredentials(credentials))
	if err != nil {
		u.t.Fatal(err)
	}
	u.t.Cleanup(func() { c.Close() })
	u.history = check.NewHistory(0)
	u.load, err = load.Start(u.t.Context(),
		load.Config{KV: []*client.Client{c}, Clients: 8, Rate: 400, Keys: 20, Prefix: "load/", History: u.history,
			Mix: load.Mix{load.Put: 3, load.Get: 3, load.CAS: 1, load.Txn: 2, load.Delete: 1}})
	if err != nil {
		u.t.Fatal(err)
	}
	u.t.Cleanup(func() { u.load.Stop() })
	u.awaitWrites()
}

// awaitWrites waits until the load has made 100 more revisions.
func (u *upgrade) awaitWrites() {
	u.t.Helper()
	var first uint64
	u.await("writes", func() bool {
		var status struct{ Revision uint64 }
		if u.decode(u.release, "status", &status) && first == 0 {
			first = status.Revision
		}
		return first > 0 && status.Revision >= first+100
	})
}

func (u *upgrade) restart(m *member, program, flags string) {
	u.t.Helper()
	m.stop()
	m.start(program, flags)
	u.awaitVoters()
	u.awaitWrites()
	u.ask(u.current, "diff")
}

// startOldWriter writes new keys with the program of the release. The returned function stops that, and returns the
// keys whose writes were acknowledged.
func (u *upgrade) startOldWriter() (stop func() []string) {
	var keys []string
	var writer sync.WaitGroup
	ctx, cancel := context.WithCancel(u.t.Context())
	writer.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			key := fmt.Sprint("old/", i)
			if u.command(ctx, u.release, "put "+key+" v").Run() == nil {
				keys = append(keys, key)
			}
			time.Sleep(100 * time.Millisecond) // a process for each write is expensive
		}
	})
	u.t.Cleanup(writer.Wait)
	return func() []string {
		cancel()
		writer.Wait()
		return keys
	}
}

// expectKeys checks that each member has the keys of the old writer.
func (u *upgrade) expectKeys(keys []string) {
	u.t.Helper()
	if len(keys) == 0 {
		u.t.Error("no write of the old client was acknowledged")
	}
	u.t.Logf("%d writes of the old client were acknowledged", len(keys))
	for _, m := range u.members {
		stored := strings.Fields(u.ask(u.current, "list old/ -o plain -at "+m.name))
		for _, key := range keys {
			if !slices.Contains(stored, key) {
				u.t.Errorf("%s has lost %s", m.name, key)
			}
		}
	}
}

// expectAdmission checks that the release joins the cluster and becomes a voter.
func (u *upgrade) expectAdmission() {
	u.t.Helper()
	m := u.newJoiner("n4").behind(u.roundTrip)
	m.start(u.release, "-join "+u.members[0].address)
	u.members = append(u.members, m)
	u.awaitVoters()
}

func (u *upgrade) awaitVersion(version uint32) {
	u.t.Helper()
	u.await(fmt.Sprint("cluster version ", version), func() bool {
		var status struct {
			Version uint32 `json:"cluster_version"`
		}
		return u.decode(u.current, "status", &status) && status.Version == version
	})
}

// expectPlans imports 300 keys in one transaction, and takes that back.
func (u *upgrade) expectPlans() {
	u.t.Helper()
	var file []byte
	for i := range 300 {
		file = fmt.Appendf(file, "k%d: v\n", i)
	}
	if err := os.WriteFile(filepath.Join(u.dir, "plan.yaml"), file, 0o600); err != nil {
		u.t.Fatal(err)
	}
	before := u.ask(u.release, "put plan/kept v")
	var imported struct {
		Atomic   bool
		Revision uint64
	}
	if !u.decode(u.current, "import plan.yaml plan/", &imported) || !imported.Atomic {
		u.t.Errorf("the import answers %+v", imported)
	}
	u.ask(u.current, fmt.Sprint("undo ", imported.Revision))
	u.ask(u.current, "revert plan/ "+before+" -prefix")
	if left := u.ask(u.release, "list plan/ -count"); left != "1" {
		u.t.Errorf("after the revert, the prefix has %s keys", left)
	}
}

// expectRefusal checks that the release neither opens the data directory of a member nor joins the cluster.
func (u *upgrade) expectRefusal(m *member) {
	u.t.Helper()
	m.stop()
	for node, flags := range map[*member]string{m: "", u.newJoiner("n5"): "-join " + u.members[0].address} {
		node.start(u.release, flags)
		err := node.process.Wait()
		log, _ := os.ReadFile(node.logFile())
		node.process = nil
		if err == nil || !regexp.MustCompile(`(?is)error: .*(too old|newer version)`).Match([]byte(tail(log))) {
			u.t.Errorf("the release as %s ends with %v:\n%s", node.name, err, tail(log))
		}
	}
	m.start(u.current, "")
	u.awaitVoters()
}

func (u *upgrade) expectNoLoss() {
	u.t.Helper()
	u.awaitWrites()
	u.load.Stop()
	r := u.history.Check()
	if !r.Linearizable {
		u.t.Errorf("the history is not linearizable: %s", r.Reason)
	}
	u.t.Logf("%d operations, %d without an answer", r.Operations, r.Unknown)
	u.ask(u.current, "diff")
	for _, program := range []string{u.release, u.current} {
		if got := u.ask(program, "get before") + u.ask(program, "get held"); got != "v1" {
			u.t.Errorf("%s reads %q", program, got)
		}
	}
}
