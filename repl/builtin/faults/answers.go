package faults

import (
	"cmp"
	"strings"

	"kv/proto/fault"
	"kv/repl/condition"
	"kv/repl/print"
)

// done is what all commands that change the playground answer. A person and plain output see no more than this.
type done struct {
	Node   string           `json:"node,omitempty"` // that was added
	Quorum condition.Quorum `json:"quorum,omitzero"`
	what   string           // tells a person what happened; may be empty
}

// Text implements print.Texter.
func (d done) Text() string {
	text := "OK"
	if d.Node != "" {
		text += "  " + d.Node
	}
	if d.what != "" {
		text += "  " + d.what + "."
	}
	if d.Quorum.Voters > 0 {
		text += "  " + d.Quorum.String() + "."
	}
	return text
}

// Plain implements print.Plainer.
func (d done) Plain() string { return cmp.Or(d.Node, "OK") }

// timed ends an answer with the time that its command took.
type timed struct {
	Took print.Duration `json:"took_ms" csv:"20" print:"took"`
}

// acted is the answer of a command that does something to nodes.
type acted struct {
	Node string `json:"node" csv:"1"` // the arguments, with names in the place of roles
	done
	Outcome string `json:"done" csv:"2"`
	timed
}

// added is the answer to `add`.
type added struct {
	acted
	Votes bool `json:"votes" csv:"3"`
	timed
}

// repaired is the answer to `heal` and `release`.
type repaired struct {
	done
	Wires   string `json:"wires" csv:"1"` // the nodes that were named, or all
	Outcome string `json:"done" csv:"2"`
	timed
}

func repairedOf(outcome string, nodes []string, d done) repaired {
	return repaired{done: d, Wires: cmp.Or(strings.Join(nodes, " "), "all"), Outcome: outcome}
}

// nothingHealed is the answer to `heal` if there was no fault.
type nothingHealed struct{ repaired }

// Plain implements print.Plainer.
func (nothingHealed) Plain() string { return "There was nothing to heal." }

// Draw implements print.Drawer.
func (n nothingHealed) Draw(int) string { return n.Plain() }

// diskChanged is the answer of a command that breaks a disk.
type diskChanged struct {
	Node string `json:"node" csv:"1"`
	done
	Disk    string `json:"disk" csv:"2"` // slow, fails or full
	*slowed `head:"-"`
	timed
}

// slowed is a part of the answer about a slow disk.
type slowed struct {
	Delay print.Duration `json:"delay_ms" csv:"3"`
}

// clockChanged is the answer to `clock`.
type clockChanged struct {
	Node string `json:"node" csv:"1"`
	done
	Speed float64 `json:"speed" csv:"2"`
	timed
}

// lying is the answer to `lie`.
type lying struct {
	Node string `json:"node" csv:"1"`
	done
	About   string `json:"about" csv:"2"`
	Warning string `json:"warning" csv:"3"`
	timed
}

// networkChanged is the answer of a command that breaks the network. See broken for its fields.
type networkChanged struct {
	done
	Fault   string          `json:"fault" csv:"1"`
	Kind    fault.Kind      `json:"kind" csv:"2"`
	From    string          `json:"from" csv:"3" print:"null"`
	To      string          `json:"to" csv:"4" print:"null"`
	OneWay  bool            `json:"one_way" csv:"5"`
	Groups  []string        `json:"groups" csv:"6"` // the names of each side, with spaces between them
	Mean    *print.Duration `json:"mean_ms" csv:"7"`
	Jitter  *print.Duration `json:"jitter_ms" csv:"8"`
	Percent float64         `json:"percent" csv:"9" print:"null"`
	Effect  string          `json:"effect" csv:"10"`
	timed
}

// injected returns the answer of the command that has injected a fault.
func injected(f fault.Fault, q condition.Quorum) any {
	d := done{Quorum: q, what: describe(f)}
	switch {
	case f.Kind == fault.SlowDisk:
		return diskChanged{Node: f.Node, done: d, Disk: "slow", slowed: &slowed{print.Duration(f.Delay)}}
	case f.Kind == fault.FailDisk && f.Full:
		return diskChanged{Node: f.Node, done: d, Disk: "full"}
	case f.Kind == fault.FailDisk:
		return diskChanged{Node: f.Node, done: d, Disk: "fails"}
	case f.Kind == fault.Clock:
		return clockChanged{Node: f.Node, done: d, Speed: f.Speed}
	case f.Kind == fault.Lie:
		d.what += ". " + notTolerated
		return lying{Node: f.Node, done: d, About: f.About, Warning: notTolerated}
	}
	b := brokenOf(f)
	return networkChanged{
		done: d, Fault: b.Fault, Kind: b.Kind, From: b.From, To: b.To, OneWay: b.OneWay, Groups: sides(f),
		Mean: b.Mean, Jitter: b.Jitter, Percent: b.Percent, Effect: b.Effect,
	}
}
