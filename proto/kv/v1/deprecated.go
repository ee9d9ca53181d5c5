package kvv1

// Earlier names of messages and enums.
//
// Deprecated: Use the names on the right.
type (
	Stamp           = RequestID
	Op              = RequestOp
	OpResult        = ResponseOp
	PutOp           = PutRequest
	PutResult       = PutResponse
	Op_Put          = RequestOp_Put
	OpResult_Put    = ResponseOp_Put
	DeleteOp        = DeleteRequest
	DeleteResult    = DeleteResponse
	Op_Delete       = RequestOp_Delete
	OpResult_Delete = ResponseOp_Delete
	GetOp           = GetRequest
	GetResult       = GetResponse
	Op_Get          = RequestOp_Get
	OpResult_Get    = ResponseOp_Get
	ListOp          = ListRequest
	ListResult      = ListResponse
	Op_List         = RequestOp_List
	OpResult_List   = ResponseOp_List
	EventKind       = Event_Kind
	TraceKind       = TraceStep_Kind
)

// Earlier names of the values of enums.
//
// Deprecated: Use the names on the right.
const (
	EventKind_EVENT_KIND_UNSPECIFIED        = Event_KIND_UNSPECIFIED
	EventKind_EVENT_KIND_STARTED            = Event_KIND_STARTED
	EventKind_EVENT_KIND_STOPPED            = Event_KIND_STOPPED
	EventKind_EVENT_KIND_ROLE               = Event_KIND_ROLE
	EventKind_EVENT_KIND_LEADER             = Event_KIND_LEADER
	EventKind_EVENT_KIND_VOTE_ASKED         = Event_KIND_VOTE_REQUESTED
	EventKind_EVENT_KIND_VOTE_WON           = Event_KIND_VOTE_RECEIVED
	EventKind_EVENT_KIND_VOTE_DENIED        = Event_KIND_VOTE_DENIED
	EventKind_EVENT_KIND_VOTE_UNANSWERED    = Event_KIND_VOTE_UNANSWERED
	EventKind_EVENT_KIND_VOTE_GRANTED       = Event_KIND_VOTE_GRANTED
	EventKind_EVENT_KIND_VOTE_REFUSED       = Event_KIND_VOTE_REFUSED
	EventKind_EVENT_KIND_QUORUM_LOST        = Event_KIND_QUORUM_LOST
	EventKind_EVENT_KIND_QUORUM_REGAINED    = Event_KIND_QUORUM_REGAINED
	EventKind_EVENT_KIND_PEER_LOST          = Event_KIND_PEER_LOST
	EventKind_EVENT_KIND_PEER_REGAINED      = Event_KIND_PEER_REGAINED
	EventKind_EVENT_KIND_SNAPSHOT_MADE      = Event_KIND_SNAPSHOT_TAKEN
	EventKind_EVENT_KIND_SNAPSHOT_SENT      = Event_KIND_SNAPSHOT_SENT
	EventKind_EVENT_KIND_SNAPSHOT_INSTALLED = Event_KIND_SNAPSHOT_INSTALLED
	EventKind_EVENT_KIND_MEMBER_JOINED      = Event_KIND_MEMBER_JOINED
	EventKind_EVENT_KIND_MEMBER_PROMOTED    = Event_KIND_MEMBER_PROMOTED
	EventKind_EVENT_KIND_MEMBER_REMOVED     = Event_KIND_MEMBER_REMOVED
	EventKind_EVENT_KIND_TRANSFER_ASKED     = Event_KIND_TRANSFER_REQUESTED
	EventKind_EVENT_KIND_REFUSED            = Event_KIND_WRITE_FAILED
	EventKind_EVENT_KIND_OVERWRITTEN        = Event_KIND_OVERWRITTEN
	EventKind_EVENT_KIND_MARK               = Event_KIND_ACTION
	EventKind_EVENT_KIND_FAULT              = Event_KIND_FAULT_BEGAN
	EventKind_EVENT_KIND_HEALED             = Event_KIND_FAULT_ENDED

	TraceKind_TRACE_KIND_UNSPECIFIED = TraceStep_KIND_UNSPECIFIED
	TraceKind_TRACE_KIND_QUEUED      = TraceStep_KIND_QUEUED
	TraceKind_TRACE_KIND_PROPOSED    = TraceStep_KIND_PROPOSED
	TraceKind_TRACE_KIND_WRITTEN     = TraceStep_KIND_WRITTEN
	TraceKind_TRACE_KIND_DURABLE     = TraceStep_KIND_DURABLE
	TraceKind_TRACE_KIND_SENT        = TraceStep_KIND_SENT
	TraceKind_TRACE_KIND_CONFIRMED   = TraceStep_KIND_CONFIRMED
	TraceKind_TRACE_KIND_RECEIVED    = TraceStep_KIND_RECEIVED
	TraceKind_TRACE_KIND_COMMITTED   = TraceStep_KIND_COMMITTED
	TraceKind_TRACE_KIND_APPLIED     = TraceStep_KIND_APPLIED
	TraceKind_TRACE_KIND_ANSWERED    = TraceStep_KIND_ANSWERED
)

// GetThen returns the field Success.
//
// Deprecated: Use GetSuccess.
func (x *TxnRequest) GetThen() []*RequestOp { return x.GetSuccess() }

// GetOtherwise returns the field Failure.
//
// Deprecated: Use GetFailure.
func (x *TxnRequest) GetOtherwise() []*RequestOp { return x.GetFailure() }

// GetResults returns the field Responses.
//
// Deprecated: Use GetResponses.
func (x *TxnResponse) GetResults() []*ResponseOp { return x.GetResponses() }

// GetStamp returns the field RequestId.
//
// Deprecated: Use GetRequestId.
func (x *PutRequest) GetStamp() *RequestID { return x.GetRequestId() }

// GetStamp returns the field RequestId.
//
// Deprecated: Use GetRequestId.
func (x *DeleteRequest) GetStamp() *RequestID { return x.GetRequestId() }

// GetStamp returns the field RequestId.
//
// Deprecated: Use GetRequestId.
func (x *TxnRequest) GetStamp() *RequestID { return x.GetRequestId() }

// GetStamp returns the field RequestId.
//
// Deprecated: Use GetRequestId.
func (x *RevertRequest) GetStamp() *RequestID { return x.GetRequestId() }

// GetStamp returns the field RequestId.
//
// Deprecated: Use GetRequestId.
func (x *CompactRequest) GetStamp() *RequestID { return x.GetRequestId() }

// GetStamp returns the field RequestId.
//
// Deprecated: Use GetRequestId.
func (x *GrantLeaseRequest) GetStamp() *RequestID { return x.GetRequestId() }

// GetStamp returns the field RequestId.
//
// Deprecated: Use GetRequestId.
func (x *RevokeLeaseRequest) GetStamp() *RequestID { return x.GetRequestId() }
