//go:build slow

package page_test

import (
	"testing"

	"kv/node/nodetest/testsched"
)

// TestOrigin: the last reply to a line that has replaced the cluster says how a link gets to the same point.
func TestOrigin(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	v := visit(t, temporary(t, 3))
	for _, c := range []struct{ line, want string }{
		{"leader", ""},
		{"leader; learn race; learn skip", `{"lesson":"3.2","step":1,"is_own":false,"commands":["learn skip"]}`},
		{"learn skip", ""},
		{"learn back", `{"lesson":"3.2","step":2,"is_own":false,"commands":[]}`},
		{"learn two-leaders", `{"lesson":"two-leaders","step":1,"is_own":false,"commands":[]}`},
		{"learn skip", `{"lesson":"two-leaders","step":1,"is_own":false,"commands":["learn skip"]}`},
		{"learn stop", ""},
		{"arrange n1=1 n2=1 n3=1", `{"lesson":"","step":0,"is_own":false,"commands":["arrange n1=1 n2=1 n3=1"]}`},
		{"learn race; learn stop", `{"lesson":"3.2","step":1,"is_own":false,"commands":["learn stop"]}`},
		{"learn high-term", `{"lesson":"6.3","step":1,"is_own":false,"commands":[]}`},
		{"arrange n1=1 n2=1 n3=1 -y", ""},
		{"learn race", `{"lesson":"3.2","step":1,"is_own":false,"commands":[]}`},
		{"put mine 1; learn race", ""}, // the visitor keeps that key
	} {
		j := v.start(c.line)
		r := j.next()
		for ; r.Code == nil; r = j.next() {
			if r.Question != "" {
				j.signal("no")
			}
		}
		if *r.Code != 0 || string(r.Origin) != c.want {
			t.Errorf("%s ends with the code %d and the origin %s, want 0 and %s", c.line, *r.Code, r.Origin, c.want)
		}
	}
}
