//go:build slow

package command

import (
	"net"
	"strings"
	"testing"

	"kv/client"
)

func TestEndpoints(t *testing.T) {
	t.Parallel()
	members := []client.Member{
		{Name: "a", KVAddress: "127.0.0.1:8081", RaftAddress: "127.0.0.1:9091"},
		{Name: "b", KVAddress: "db2.example:8080", RaftAddress: "db2.example:9090"},
		{Name: "c", KVAddress: "[fd00::3]:8080", RaftAddress: "https://10.0.0.3:2380"},
		{Name: "restarted"},
	}
	for word, want := range map[string]string{
		"8081": "a", ":8081": "a", "9091": "a", "localhost:8081": "a", "[::1]:8081": "a", "localhost": "a",
		"http://127.0.0.1:8081/": "a", "DB2.example": "b", "db2.example:9090": "b", "fd00:0::3": "c", "10.0.0.3": "c",
		"8080": "b c", "localhost:8080": "", "db2.example:8081": "", "1": "",
		"db2": "a name", "node-9090": "a name", "": "a name", "70000": "a name", "|": "a name", "all": "a name",
	} {
		got := "a name"
		if !isMemberName(word) {
			p, _ := endpointOf(word)
			got = strings.Join(p.among(members), " ")
		}
		if got != want {
			t.Errorf("%q stands for %q, want %q", word, got, want)
		}
	}
}

// FuzzPlace: a place has a host or a port, so no word fits every member.
func FuzzPlace(f *testing.F) {
	for _, word := range []string{"8081", ":8081", "http://:8081", "db.example", "[::1]:80", "::1", "n1"} {
		f.Add(word)
	}
	f.Fuzz(func(t *testing.T, word string) {
		p, ok := endpointOf(word)
		_, _, err := net.SplitHostPort(p.address)
		if ok && (err != nil || p.host+p.port == "") {
			t.Errorf("%q is the place %+v", word, p)
		}
	})
}
