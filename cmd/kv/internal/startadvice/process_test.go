//go:build slow

package startadvice

import (
	"net"
	"slices"
	"strings"
	"testing"
)

// The addresses in sockets read the same in both byte orders.
const sockets = `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
0: 7F00007F:1F90 00000000:0000 0A 0:0 0:0 0 1000 0 11
1: 7F01017F:1F90 00000000:0000 0A 0:0 0:0 0 1000 0 12
2: 7F00007F:1F90 7F00007F:A000 01 0:0 0:0 0 1000 0 13
0: 00000000000000000000000000000000:2382 00000000000000000000000000000000:0000 0A 0:0 0:0 0 1000 0 14
`

func TestListeners(t *testing.T) {
	for address, want := range map[string]string{
		"127.0.0.127:8080": "socket:[11]",
		"127.0.0.1:8080":   "",
		"0.0.0.0:8080":     "socket:[11] socket:[12]",
		":8080":            "socket:[11] socket:[12]",
		"127.0.0.1:9090":   "socket:[14]",
		"0.0.0.0:8081":     "",
	} {
		wanted, err := net.ResolveTCPAddr("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		if got := listeners(sockets, wanted); !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s is held by %q, want %q", address, got, want)
		}
	}
}

func FuzzListeners(f *testing.F) {
	f.Add(sockets)
	f.Fuzz(func(t *testing.T, table string) {
		found := listeners(table, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 127), Port: 8080})
		if len(found) > strings.Count(table, ":1F90") {
			t.Errorf("%q has sockets of another port", found)
		}
	})
}
