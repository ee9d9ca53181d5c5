package main

import (
	"fmt"
	"io"
	"slices"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"kv/client"
	"kv/repl"
)

// BenchmarkBrowse has a million keys with values of 100 bytes in 1,000 folders. Tab must take at most 3 times as long
// as with 10,000 keys in the same folders, `tree` must be faster than `list`, and `find` must stay below 100 MiB.
func BenchmarkBrowse(b *testing.B) {
	_, few := nodeWithFolders(b, 10)
	node, many := nodeWithFolders(b, 1000)
	b.ReportMetric(0, "ns/op")
	for name, part := range map[string]string{"top": "", "folders": "f5", "keys": "f500/"} {
		var small, large []time.Duration
		for range 51 { // in turn, so that both meet the same load of the machine
			small, large = append(small, timeTab(b, few, part)), append(large, timeTab(b, many, part))
		}
		slices.Sort(small)
		slices.Sort(large)
		b.ReportMetric(large[25].Seconds()*1000, "tab-"+name+"-ms")
		b.ReportMetric(float64(large[25])/float64(small[25]), "tab-"+name+"-ratio")
	}
	for name, args := range map[string][]string{
		"tree": {"tree"}, "list": {"list"}, "find": {"find", "*/*7"}, "find-value": {"find", "-value", "value"},
	} {
		cmd, began := kvCommand(b, nil, append(args, "-addr", node.address())...), time.Now()
		must(b, cmd.Run())
		b.ReportMetric(time.Since(began).Seconds(), name+"-s")
		b.ReportMetric(float64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)/1024, name+"-peak-MiB")
	}
}

// nodeWithFolders starts a node with 1,000 folders of so many keys.
func nodeWithFolders(b *testing.B, keys int) (*member, *client.Client) {
	const folders, perTxn = 1000, 100
	m := newMember(b, "n1")
	m.start(b, m.environment(), "-bootstrap")
	m.ready(b)
	c, err := client.Dial([]string{m.address()}, client.WithTimeout(time.Minute))
	must(b, err)
	b.Cleanup(func() { c.Close() })
	var g errgroup.Group
	g.SetLimit(16)
	for first := 0; first < folders*keys; first += perTxn {
		g.Go(func() error {
			var t client.Txn
			for i := first; i < first+perTxn; i++ {
				key := fmt.Sprintf("f%03d/%03d", i/keys, i%keys)
				t.Then = append(t.Then, client.OpPut(key, fmt.Appendf(nil, "value-%094d", i)))
			}
			_, err := c.Txn(b.Context(), t)
			return err
		})
	}
	must(b, g.Wait())
	return m, c
}

func timeTab(b *testing.B, c *client.Client, part string) time.Duration {
	s := repl.New(repl.Config{Client: c, Out: io.Discard, Err: io.Discard})
	defer s.Close()
	began := time.Now()
	if len(s.Complete(b.Context(), []string{"get"}, part)) == 0 {
		b.Fatalf("Tab offers nothing for %q", part)
	}
	return time.Since(began)
}
