package transport

import (
	"sync"
	"testing"
)

// A member's first call may arrive while the leader opens its connections to it. The race detector sees the fault
// that would crash the leader then; see dial.EndBackoff.
func TestRedialWhileConnectionsOpen(t *testing.T) {
	t.Parallel()
	n1, n2 := mustOpen(t, "n1", nil), mustOpen(t, "n2", nil)
	for range 20 {
		p, err := n1.peers.connect("n2", n2.LocalAddr())
		if err != nil {
			t.Fatal(err)
		}
		var opening sync.WaitGroup
		opening.Go(p.control.Connect)
		opening.Go(p.bulk.Connect)
		if !(link{n1.Transport, "n2", p}).Redial() {
			t.Error("there is no connection to a member that runs")
		}
		opening.Wait()
		p.close()
	}
}
