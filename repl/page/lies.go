package page

import (
	"kv/node/playground"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
)

// lostEntries are committed entries of one term that a later leader lacks, because a node has lied.
type lostEntries struct {
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
	Term  uint64 `json:"term"`
	// Holder is set if the later leader has the same term, so that its own entries look like the lost ones. Then only
	// those in the log of this member are known to be the lost ones.
	Holder string `json:"holder"`
}

// lostOf returns frame.Lost. p may be nil.
func lostOf(p *playground.Cluster) []lostEntries {
	all := []lostEntries{}
	if p == nil {
		return all
	}
	for _, e := range p.Damage() {
		if e.Kind != kvv1.Event_KIND_COMMITTED_LOST {
			continue
		}
		lost := lostEntries{First: e.Index, Last: e.Index + e.Count - 1, Term: e.LogTerm}
		if e.Term == e.LogTerm {
			lost.Holder = e.Other
		}
		all = append(all, lost)
	}
	return all
}

// lieOf returns member.Lie. p may be nil.
func lieOf(p *playground.Cluster, name string) (about string) {
	if p == nil {
		return ""
	}
	for _, f := range p.Faults() {
		if f.Kind == fault.Lie && f.Node == name && about != fault.AboutDisk {
			about = f.About
		}
	}
	return about
}
