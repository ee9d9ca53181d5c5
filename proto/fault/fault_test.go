package fault_test

import (
	"testing"
	"time"

	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
)

func TestFault(t *testing.T) {
	t.Parallel()
	kinds := make(map[kvv1.Fault_Kind]bool)
	for want, f := range map[string]fault.Fault{
		"partition n1 | n2 n3":                   {Kind: fault.Partition, Groups: [][]string{{"n1"}, {"n2", "n3"}}},
		"isolate n1":                             {Kind: fault.Isolate, Node: "n1"},
		"cut n1 n2":                              {Kind: fault.Cut, From: "n1", To: "n2"},
		"cut n1 n2 -one-way":                     {Kind: fault.Cut, From: "n1", To: "n2", OneWay: true},
		"delay n1 n2 50ms -jitter 10ms":          {Kind: fault.Delay, From: "n1", To: "n2", Delay: 50 * time.Millisecond, Jitter: 10 * time.Millisecond},
		"delay n1 n2 50ms -jitter 10ms -one-way": {Kind: fault.Delay, From: "n1", To: "n2", Delay: 50 * time.Millisecond, Jitter: 10 * time.Millisecond, OneWay: true},
		"delay n1 n2 0s -jitter 5ms":             {Kind: fault.Delay, From: "n1", To: "n2", Jitter: 5 * time.Millisecond},
		"drop n1 n2 30":                          {Kind: fault.Drop, From: "n1", To: "n2", Percent: 30},
		"throttle n1 n2 5Mbit/s":                 {Kind: fault.Throttle, From: "n1", To: "n2", Rate: 5e6},
		"hold":                                   {Kind: fault.Hold},
		"hold n1 n2":                             {Kind: fault.Hold, From: "n1", To: "n2"},
		"pause n1":                               {Kind: fault.Pause, Node: "n1"},
		"slow-disk n1 100ms":                     {Kind: fault.SlowDisk, Node: "n1", Delay: 100 * time.Millisecond},
		"fail-disk n1":                           {Kind: fault.FailDisk, Node: "n1"},
		"fail-disk n1 -full":                     {Kind: fault.FailDisk, Node: "n1", Full: true},
		"clock n1 0.5":                           {Kind: fault.Clock, Node: "n1", Speed: 0.5},
		"lie n1 disk":                            {Kind: fault.Lie, Node: "n1", About: fault.AboutDisk},
	} {
		if f.String() != want {
			t.Errorf("%+v is written %q, want %q", f, f, want)
		}
		m := f.Proto()
		kinds[m.GetKind()] = true
		if back := fault.Of(m); !back.Equal(f) {
			t.Errorf("%s comes back as %+v", want, back)
		}
	}
	if len(kinds) != len(kvv1.Fault_Kind_name)-1 || kinds[kvv1.Fault_KIND_UNSPECIFIED] {
		t.Errorf("%d kinds of faults are tested, there are %d", len(kinds), len(kvv1.Fault_Kind_name)-1)
	}
}
