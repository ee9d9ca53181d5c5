package diag

import (
	"time"

	kvv1 "kv/proto/kv/v1"
)

// Mark records an action that is described by a text.
//
// Deprecated: Use AddAt.
func (e *Events) Mark(at time.Time, text string) {
	e.AddAt(at, &kvv1.Event{Kind: kvv1.Event_KIND_ACTION, Peer: text})
}

// MarkFault records the beginning of a fault that is described by a text.
//
// Deprecated: Use AddAt.
func (e *Events) MarkFault(at time.Time, text string) {
	e.AddAt(at, &kvv1.Event{Kind: kvv1.Event_KIND_FAULT_BEGAN, Fault: &kvv1.Fault{Node: text}})
}

// MarkHealed records the end of the fault that MarkFault has recorded with the same text.
//
// Deprecated: Use AddAt.
func (e *Events) MarkHealed(at time.Time, text string) {
	e.AddAt(at, &kvv1.Event{Kind: kvv1.Event_KIND_FAULT_ENDED, Fault: &kvv1.Fault{Node: text}})
}
