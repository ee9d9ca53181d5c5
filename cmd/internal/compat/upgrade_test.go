package compat

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"kv/client"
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

// upgrading limits how many clusters are upgraded at once. Unlike the other tests, each upgrade has a load. With all
// releases at once, this process would get too little time to pass on the heartbeats that it delays.
var upgrading = make(chan struct{}, max(2, runtime.NumCPU()))

// A cluster of the release is upgraded member by member, as docs/upgrade/compatibility.md says. One run has a
// delay between the members, at which leaders pipeline their appends.
func TestRollingUpgrade(t *testing.T) { forEachRelease(t, testRollingUpgrade) }

func testRollingUpgrade(t *testing.T, release, current string) {
	for name, u := range map[string]*upgrade{"open, with a delay": {roundTrip: 6 * time.Millisecond}, "secured": {secured: true}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			upgrading <- struct{}{}
			t.Cleanup(func() { <-upgrading })
			u.place, u.release, u.current = newPlace(t), release, current
			u.startRelease()
			u.startLoad()
			n1, n2, n3 := u.members[0], u.members[1], u.members[2]
			var newest struct {
				Version int `json:"protocol_version"`
			}
			if !u.decode(current, "version -v", &newest) {
				t.Fatal("cannot read the protocol version")
			}

			u.restart(n3, current, "")
			old := u.clusterVersion(n3)
			u.ask(current, "transfer n3") // a new leader with old followers
			hold := ""
			if old < newest.Version {
				hold = fmt.Sprint("-max-cluster-version ", old)
			}
			u.restart(n2, current, hold)
			u.restart(n1, current, "")
			u.ask(current, "put held 1")
			u.ask(current, "snapshot n3") // for the release to read
			u.expectVersion(old)

			u.restart(n3, release, "")
			u.ask(release, "transfer n3") // an old leader with new followers
			u.awaitWrites()
			u.restart(n3, current, "")
			u.expectVersion(old)

			if old < newest.Version {
				u.restart(n2, current, "")
				u.expectVersion(newest.Version)
				u.expectRefusals(n3)
			} else {
				u.expectAdmission()
			}
			u.expectNoLoss()
		})
	}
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
			ok = (members[i].Role == "leader" || members[i].Role == "follower") && u.run(u.release, "list none/ -at "+u.members[i].name).code == 0
		}
		return ok
	})
}

func (u *upgrade) startLoad() {
	credentials := ""
	if u.secured {
		credentials = filepath.Join(u.dir, "boss.pem")
	}
	c, err := client.Dial([]string{u.members[0].address, u.members[1].address, u.members[2].address}, client.WithCredentials(credentials))
	if err != nil {
		u.t.Fatal(err)
	}
	u.t.Cleanup(func() { c.Close() })
	u.history = check.NewHistory(0)
	u.load, err = load.Start(u.t.Context(), load.Config{KV: []*client.Client{c}, Clients: 8, Rate: 400, Keys: 20, Prefix: "load/", History: u.history,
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
}

func (u *upgrade) clusterVersion(m *member) int {
	var status struct {
		Version int `json:"cluster_version"`
	}
	u.await("the status of "+m.name, func() bool { return u.decode(u.current, "status "+m.name, &status) })
	return status.Version
}

func (u *upgrade) expectVersion(version int) {
	u.t.Helper()
	for _, m := range u.members {
		u.await(fmt.Sprintf("cluster version %d on %s", version, m.name), func() bool { return u.clusterVersion(m) == version })
	}
}

// expectRefusals checks that the release neither opens the directory of a member nor joins the cluster.
func (u *upgrade) expectRefusals(m *member) {
	u.t.Helper()
	m.stop()
	before := u.files(m)
	if r := m.run(u.release, "node"); r.code == 0 || !maps.Equal(before, u.files(m)) {
		u.t.Errorf("the release does not leave the upgraded directory alone: %+v", r)
	} else {
		u.t.Logf("the release on the upgraded directory: %s", r.err)
	}
	m.start(u.current, "")
	u.awaitVoters()

	if r := u.newJoiner("n4").run(u.release, "node -join "+m.address); r.code == 0 {
		u.t.Errorf("the release is not refused as a member: %+v", r)
	} else {
		u.t.Logf("the release as a new member: %s", r.err)
	}
	u.awaitVoters()
}

// expectAdmission checks that the release joins the cluster and becomes a voter.
func (u *upgrade) expectAdmission() {
	u.t.Helper()
	m := u.newJoiner("n4").behind(u.roundTrip)
	m.start(u.release, "-join "+u.members[0].address)
	u.members = append(u.members, m)
	u.awaitVoters()
}

// files returns the hash of each file in the data directory of a member.
func (u *upgrade) files(m *member) map[string][sha256.Size]byte {
	hashes, dir := make(map[string][sha256.Size]byte), os.DirFS(filepath.Join(m.dir, m.name))
	err := fs.WalkDir(dir, ".", func(path string, entry fs.DirEntry, err error) error {
		var data []byte
		if err == nil && !entry.IsDir() {
			data, err = fs.ReadFile(dir, path)
		}
		hashes[path] = sha256.Sum256(data)
		return err
	})
	if err != nil {
		u.t.Fatal(err)
	}
	return hashes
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
