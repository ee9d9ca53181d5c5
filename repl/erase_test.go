//go:build slow

package repl

import (
	"strings"
	"testing"
	"time"

	"kv/repl/print"
)

const filesAreClean = "no member has an erased value in its files"

// Members without a leader have applied only their snapshots, which know an earlier erasure.
func TestHealthIsUnsureOfAnErasureWithoutALeader(t *testing.T) {
	t.Parallel()
	withTypist(t, 3, false, func(p *typist) {
		p.agrees()
		p.types("put pw 1; put pw 2; erase pw -y; health", 0, "may still be in the files of n1, n2 and n3")
		time.Sleep(time.Minute)
		p.types("health", 0, filesAreClean)
		p.types("put pw 3; erase pw -y; kill n1; kill n2; kill n3; partition n1 | n2 | n3; start n1; start n2", 0)
		if p.types("health", print.ExitNoQuorum, "not known whether"); strings.Contains(p.shown, filesAreClean) {
			p.Errorf("health says: %s", p.shown)
		}
	})
}

func TestHeldMessagesShowNoErasedValue(t *testing.T) {
	t.Parallel()
	withTypist(t, 3, false, func(p *typist) {
		p.agrees()
		p.types("transfer n1; diff; hold n1 n3; put pw SECRET; put pw present; messages -o json", 0, "put pw SECRET")
		if p.types("erase pw -y; messages -o json", 0, "put pw"); strings.Contains(p.shown, "SECRET") {
			p.Errorf("the messages are: %s", p.shown)
		}
	})
}
