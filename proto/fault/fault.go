// Package fault describes the faults of a playground: how they are injected, recorded
// and typed.
package fault

import (
	"reflect"
	"strconv"
	"strings"
	"time"

	kvv1 "kv/proto/kv/v1"
)

// Kind is a kind of fault. It is also the command that injects one.
type Kind string

// The kinds of faults.
const (
	Partition Kind = "partition" // messages pass within each of Groups only
	Isolate   Kind = "isolate"   // no message passes from or to Node
	Cut       Kind = "cut"       // no message passes between From and To
	Delay     Kind = "delay"     // messages between From and To take Delay longer
	Drop      Kind = "drop"      // Percent of the messages between From and To are lost
	Hold      Kind = "hold"      // messages between From and To wait until they are delivered by hand
	Pause     Kind = "pause"     // Node is paused, as by SIGSTOP
	SlowDisk  Kind = "slow-disk" // each sync of the disk of Node takes Delay longer
	FailDisk  Kind = "fail-disk" // every write and sync of the disk of Node fails
	Clock     Kind = "clock"     // the clock of Node runs at Speed
	Throttle  Kind = "throttle"  // messages between From and To pass at Rate
	Lie       Kind = "lie"       // Node lies About its disk or its log. Raft does not tolerate that
)

// What a node can lie about.
const (
	AboutDisk = "disk" // its disk only pretends to sync
	AboutLog  = "log"  // it claims the newest log when it asks for votes
)

var kinds = map[Kind]kvv1.Fault_Kind{
	Partition: kvv1.Fault_KIND_PARTITION, Isolate: kvv1.Fault_KIND_ISOLATE, Cut: kvv1.Fault_KIND_CUT, Delay: kvv1.Fault_KIND_DELAY,
	Drop: kvv1.Fault_KIND_DROP, Hold: kvv1.Fault_KIND_HOLD, Pause: kvv1.Fault_KIND_PAUSE, SlowDisk: kvv1.Fault_KIND_SLOW_DISK,
	FailDisk: kvv1.Fault_KIND_FAIL_DISK, Clock: kvv1.Fault_KIND_CLOCK, Throttle: kvv1.Fault_KIND_THROTTLE,
	Lie: kvv1.Fault_KIND_LIE,
}

// Fault is something in a playground that is broken until it is healed. Kind says which
// fields it uses.
type Fault struct {
	Kind Kind `json:"kind"`
	// Groups are the sides of a Partition. Nodes in none of them are one more side.
	Groups [][]string `json:"groups,omitempty"`
	// Node is the node of a fault that concerns a single one.
	Node string `json:"node,omitempty"`
	// From and To are the nodes between which messages are concerned. Both are empty for
	// all nodes, those added later included.
	From string `json:"from,omitempty"`
	To   string `json:"to,omitempty"`
	// OneWay spares the messages from To to From.
	OneWay bool          `json:"one_way,omitempty"`
	Delay  time.Duration `json:"delay_ns,omitempty"`
	// Jitter is by how much Delay varies, up and down.
	Jitter  time.Duration `json:"jitter_ns,omitempty"`
	Percent float64       `json:"percent,omitempty"`
	// Speed is how fast a clock runs; 1 is right.
	Speed float64 `json:"speed,omitempty"`
	// Full makes a disk fail because no space is left, not with an input/output error.
	Full bool `json:"full,omitempty"`
	// Rate is the bandwidth of each direction.
	Rate Rate `json:"bits_per_second,omitempty"`
	// About is AboutDisk or AboutLog, for a Lie.
	About string `json:"about,omitempty"`
}

// Equal reports whether both are the same fault.
func (f Fault) Equal(g Fault) bool { return reflect.DeepEqual(f, g) }

// String returns the command that injects the fault.
func (f Fault) String() string {
	words := []string{string(f.Kind)}
	add := func(set bool, text ...string) {
		if set {
			words = append(words, text...)
		}
	}
	for i, g := range f.Groups {
		add(i > 0, "|")
		add(true, g...)
	}
	add(f.Node != "", f.Node)
	add(f.About != "", f.About)
	add(f.From != "", f.From, f.To)
	add(f.Kind == Delay || f.Kind == SlowDisk, f.Delay.String())
	add(f.Percent > 0, number(f.Percent))
	add(f.Speed > 0, number(f.Speed))
	add(f.Rate > 0, f.Rate.String())
	add(f.Jitter > 0, "-jitter", f.Jitter.String())
	add(f.OneWay, "-one-way")
	add(f.Full, "-full")
	return strings.Join(words, " ")
}

func number(n float64) string { return strconv.FormatFloat(n, 'g', -1, 64) }

// Proto returns the fault as a message.
func (f Fault) Proto() *kvv1.Fault {
	m := &kvv1.Fault{Kind: kinds[f.Kind], Node: f.Node, From: f.From, To: f.To, OneWay: f.OneWay,
		DelayNs: f.Delay.Nanoseconds(), JitterNs: f.Jitter.Nanoseconds(), Percent: f.Percent, Speed: f.Speed, Full: f.Full,
		BitsPerSecond: int64(f.Rate), About: f.About}
	for _, g := range f.Groups {
		m.Groups = append(m.Groups, &kvv1.Fault_Group{Nodes: g})
	}
	return m
}

// Of returns the fault of a message. A kind of a later version is "unknown".
func Of(m *kvv1.Fault) Fault {
	f := Fault{Kind: "unknown", Node: m.GetNode(), From: m.GetFrom(), To: m.GetTo(), OneWay: m.GetOneWay(),
		Delay: time.Duration(m.GetDelayNs()), Jitter: time.Duration(m.GetJitterNs()), Percent: m.GetPercent(), Speed: m.GetSpeed(), Full: m.GetFull(),
		Rate: Rate(m.GetBitsPerSecond()), About: m.GetAbout()}
	for kind, wire := range kinds {
		if wire == m.GetKind() {
			f.Kind = kind
		}
	}
	for _, g := range m.GetGroups() {
		f.Groups = append(f.Groups, g.GetNodes())
	}
	return f
}
