package dial

import (
	"testing"
	"testing/synctest"
)

func TestAddressThatWasPassedOverIsTriedLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tcp := &TCP{Network: &fakeNetwork{ips: []string{"192.0.2.1", "192.0.2.2", "192.0.2.3"}}}
		for i, want := range []string{"192.0.2.1:1", "192.0.2.2:1", "192.0.2.3:1", "192.0.2.1:1", "192.0.2.2:1"} {
			expectDial(t, tcp, want, 0)
			expectDial(t, tcp, want, 0)
			if hasOther := tcp.PassOver("kv:1"); hasOther != (i < 2) {
				t.Errorf("after %s, another address is worth a connection: %t", want, hasOther)
			}
			// Raft's links use the same TCP.
			if conn, err := tcp.Dial(t.Context(), "kv:2", 0); err != nil || conn.(fakeConn).address != "192.0.2.1:2" {
				t.Fatalf("another port leads to %v, %v", conn, err)
			}
		}
	})
}

// Another program may have the port at the machine's other address.
func TestNameOfOneMachineKeepsItsOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for name, ips := range map[string][]string{
			"kv": {"192.0.2.1", "2001:db8::1"}, "localhost": {"192.0.2.1", "192.0.2.2"},
		} {
			tcp := &TCP{Network: &fakeNetwork{ips: ips}}
			for range 2 {
				conn, err := tcp.Dial(t.Context(), name+":1", 0)
				if err != nil || conn.(fakeConn).address != "192.0.2.1:1" || tcp.PassOver(name+":1") {
					t.Errorf("%s leads to %v, %v, or has another server", name, conn, err)
				}
			}
		}
	})
}

func TestSharedNameWithBothIPVersions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tcp := &TCP{Network: &fakeNetwork{ips: []string{"2001:db8::1", "2001:db8::2", "192.0.2.1", "192.0.2.2"}}}
		expectDial(t, tcp, "[2001:db8::1]:1", 0)
		tcp.PassOver("kv:1")
		expectDial(t, tcp, "[2001:db8::2]:1", 0)
	})
}
