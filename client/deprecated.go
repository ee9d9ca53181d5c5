package client

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"kv/client/internal/route"
	kvv1 "kv/proto/kv/v1"
)

// WithPatience ends a call if no member can be reached for this long.
//
// Deprecated: Use WithConnectTimeout.
func WithPatience(d time.Duration) Option { return WithConnectTimeout(d) }

// WithoutStream sends each call as a unary gRPC call.
//
// Deprecated: Use WithUnaryCalls.
func WithoutStream() Option { return WithUnaryCalls() }

// WithMaxAttempts bounds how often a call asks a member; 0 is no bound. It does not apply to Watch and Events.
//
// Deprecated: Use WithTimeout. A few attempts are used up long before an election has ended.
func WithMaxAttempts(n int) Option { return func(c *config) { c.MaxAttempts = max(n, 0) } }

// Commit makes the cluster commit a log entry that changes nothing, through a member that is named as in Status.
// Errors: those of Put.
//
// Deprecated: Use a Txn whose condition is false.
func (c *Client) Commit(ctx context.Context, member string) (Header, error) {
	const key = "probe"
	req, err := Txn{If: []Compare{{Key: key, Field: FieldVersion, Relation: Less}}, Then: []Op{OpDelete(key)}}.proto()
	if err != nil {
		return Header{}, err
	}
	resp, err := invoke[kvv1.TxnResponse](ctx, c, route.Options{At: member}, kvv1.KV_Txn_FullMethodName, req)
	return headerOf(resp.GetHeader()), err
}

// CompactResult is the result of Compact.
//
// Deprecated: Use Header.
type CompactResult = Header

// listConfig returns the options of a list, with those in the deprecated fields.
func (o Op) listConfig() readConfig {
	r := options[readConfig](o.Options)
	r.limit = cmp.Or(r.limit, max(o.Limit, 0))
	r.keysOnly, r.countOnly, r.reverse = r.keysOnly || o.KeysOnly, r.countOnly || o.CountOnly, r.reverse || o.Reverse
	return r
}

// reasonOf returns Event.Reason.
func reasonOf(e Event) string {
	words := func(name fmt.Stringer) string { // CAUSE_NO_LEADER is "no leader"
		_, rest, _ := strings.Cut(name.String(), "_")
		return strings.ToLower(strings.ReplaceAll(rest, "_", " "))
	}
	switch {
	case e.Err != nil:
		return e.Err.Error()
	case e.Fault != nil && e.Fault.Proto().GetKind() == kvv1.Fault_KIND_UNSPECIFIED: // of playground's MarkFault
		return e.Fault.Node
	case e.Fault != nil:
		return e.Fault.String()
	case e.Action != kvv1.Event_ACTION_UNSPECIFIED:
		return words(e.Action) + " " + e.Peer
	case e.Kind == kvv1.Event_KIND_ACTION: // of playground's Mark
		return e.Peer
	case e.Cause != kvv1.Event_CAUSE_UNSPECIFIED:
		return words(e.Cause)
	default:
		return e.Version
	}
}

// EventKind is the kind of an Event.
//
// Deprecated: Use kvv1.Event_Kind.
type EventKind = kvv1.Event_Kind

// The kinds of events.
//
// Deprecated: Use the constants of kvv1.Event_Kind.
const (
	EventUnknown           = kvv1.Event_KIND_UNSPECIFIED
	EventStarted           = kvv1.Event_KIND_STARTED
	EventStopped           = kvv1.Event_KIND_STOPPED
	EventRole              = kvv1.Event_KIND_ROLE
	EventLeader            = kvv1.Event_KIND_LEADER
	EventVoteAsked         = kvv1.Event_KIND_VOTE_REQUESTED
	EventVoteWon           = kvv1.Event_KIND_VOTE_RECEIVED
	EventVoteDenied        = kvv1.Event_KIND_VOTE_DENIED
	EventVoteUnanswered    = kvv1.Event_KIND_VOTE_UNANSWERED
	EventVoteGranted       = kvv1.Event_KIND_VOTE_GRANTED
	EventVoteRefused       = kvv1.Event_KIND_VOTE_REFUSED
	EventQuorumLost        = kvv1.Event_KIND_QUORUM_LOST
	EventQuorumRegained    = kvv1.Event_KIND_QUORUM_REGAINED
	EventPeerLost          = kvv1.Event_KIND_PEER_LOST
	EventPeerRegained      = kvv1.Event_KIND_PEER_REGAINED
	EventSnapshotMade      = kvv1.Event_KIND_SNAPSHOT_TAKEN
	EventSnapshotSent      = kvv1.Event_KIND_SNAPSHOT_SENT
	EventSnapshotInstalled = kvv1.Event_KIND_SNAPSHOT_INSTALLED
	EventMemberJoined      = kvv1.Event_KIND_MEMBER_JOINED
	EventMemberPromoted    = kvv1.Event_KIND_MEMBER_PROMOTED
	EventMemberRemoved     = kvv1.Event_KIND_MEMBER_REMOVED
	EventTransferAsked     = kvv1.Event_KIND_TRANSFER_REQUESTED
	EventRefused           = kvv1.Event_KIND_WRITE_FAILED
	EventOverwritten       = kvv1.Event_KIND_OVERWRITTEN
	EventMark              = kvv1.Event_KIND_ACTION
	EventFault             = kvv1.Event_KIND_FAULT_BEGAN
	EventHealed            = kvv1.Event_KIND_FAULT_ENDED
)

// TraceKind is the kind of a step in the result of Trace.
//
// Deprecated: Use kvv1.TraceStep_Kind.
type TraceKind = kvv1.TraceStep_Kind

// The kinds of steps.
//
// Deprecated: Use the constants of kvv1.TraceStep_Kind.
const (
	TraceQueued    = kvv1.TraceStep_KIND_QUEUED
	TraceProposed  = kvv1.TraceStep_KIND_PROPOSED
	TraceWritten   = kvv1.TraceStep_KIND_WRITTEN
	TraceDurable   = kvv1.TraceStep_KIND_DURABLE
	TraceSent      = kvv1.TraceStep_KIND_SENT
	TraceConfirmed = kvv1.TraceStep_KIND_CONFIRMED
	TraceReceived  = kvv1.TraceStep_KIND_RECEIVED
	TraceCommitted = kvv1.TraceStep_KIND_COMMITTED
	TraceApplied   = kvv1.TraceStep_KIND_APPLIED
	TraceAnswered  = kvv1.TraceStep_KIND_ANSWERED
)
