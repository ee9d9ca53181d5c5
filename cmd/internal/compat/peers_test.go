//go:build slow

package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// A secured cluster of the release changes to -peers one member at a time. Its users keep their credentials, and a
// member that loses its disk then replaces itself.
func TestChangeToPeers(t *testing.T) {
	release, current := programs(t)
	u := &upgrade{place: newPlace(t), release: release, current: current, secured: true}
	u.startRelease()
	u.startLoad()
	u.ask(u.release, "put held 1")
	u.output(current, "secret -from n1 > kv.secret")
	n1 := u.members[0]
	flags := fmt.Sprintf("-peers %s,%s,%s -secret kv.secret", n1.address, u.members[1].address, u.members[2].address)
	for _, m := range u.members {
		u.restart(m, current, flags)
	}
	n1.stop()
	if err := os.RemoveAll(filepath.Join(u.dir, n1.name)); err != nil {
		t.Fatal(err)
	}
	n1.start(current, flags)
	u.output(current, "init -secret kv.secret "+n1.address)
	u.awaitVoters()
	u.expectNoLoss()
}
