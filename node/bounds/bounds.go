// Package bounds states how much memory the callers of a node can make it use beside the store, and adds that up.
// Other packages enforce the bounds. All sizes are in bytes. It also bounds the log lines that callers can cause.
//
// The limits of the state machine, such as the quota and the size of a transaction's result, are in package fsm. All
// members must agree on those, while a member may have other bounds than its leader.
package bounds

const (
	kib = 1 << 10
	mib = 1 << 20
)

// Estimates of what an object takes beside its contents.
const (
	// KeyValue is a message of that name, of etcd's API, and the pointer to it.
	KeyValue = 128 + 8
	// Element is a key, condition or operation of a request or of its result. It has room for kv's KeyValue, the
	// pointer to it, and the second message in which most of them are wrapped.
	Element = 160 + 8 + 64
	// EtcdPart is a condition or operation of etcd's API, with its translation into kv's.
	EtcdPart = 512
	// Call is an open call: the stacks of its goroutines, gRPC's stream and the headers.
	Call = 16 * kib
)

// gRPC calls on a connection that net/http serves (package server). They count towards Held.
const (
	// RelayBuffer is the size of a call's two buffers for its response, and RelayCall what the call takes beside Call.
	RelayBuffer = 16 * kib
	RelayCall   = 2 * RelayBuffer
	// RelayPipe is the buffer of a connection in memory in each direction, and RelayConn all that the connection takes.
	RelayPipe = 64 * kib
	RelayConn = 4 * RelayPipe
)

// Requests that are being executed (package server).
const (
	// Requests is the default of -max-request-bytes: the size of all requests in flight. The requests of watches
	// have as much again, so that idle watches keep no request out.
	Requests = 256 * mib
	// ConnRequests is the default of -max-conn-request-bytes. One connection leaves room for others.
	ConnRequests = Requests / 4
	// PriorityShare says that keep-alives may exceed both bounds by 1/PriorityShare: an overload must not end leases.
	PriorityShare = 8
	// Scans bounds the estimated results of all requests with ranges, which the size of a request does not show.
	Scans = 256 * mib
	// Scan is the highest estimate for one request. The largest requests leave room for others.
	Scan = Scans / 4
)

// The connections of one port (package connlimit).
const (
	// Held bounds calls, incomplete requests, small responses, and results that are not encoded yet. Beyond it, the
	// connection that holds the most is closed. It has room for the largest response of etcd's API.
	Held = 512 * mib
	// ConnUnsent bounds the encoded responses of one connection: half of Unsent(Held), so that a client that does not
	// read leaves room for others.
	ConnUnsent = Held / 8
	// StreamUnsent bounds those of one stream. It is below gRPC's own 64 KiB, beyond which SendMsg waits without a
	// deadline.
	StreamUnsent = 32 * kib
	// Huge is the size from which responses have a budget of their own, so that others do not wait for them.
	Huge = ConnUnsent / 4
)

// Unsent returns the budget of a port for encoded responses that wait to be sent. A port has two: one for huge
// responses, and one for the others.
func Unsent(held int64) int64 { return held / 4 }

// Reservable returns the part of held that results may fill. They are refused before a connection has to be closed.
func Reservable(held int64) int64 { return held / 8 * 7 }

// etcd's API, which has one response where kv's has pages (package etcd).
const (
	// EtcdResponse bounds one response: its memory while it is collected, plus its size as encoded. The first part
	// counts towards Held and the second towards Unsent, so it adds nothing to Sum.
	EtcdResponse = Held
	// JSONResponses bounds all responses that are being sent as JSON, and the size of one as protobuf. They do not
	// pass gRPC, so they have a budget like Unsent(Held) to themselves.
	JSONResponses = Held / 4
)

// WatchBuffer bounds the keys and values that wait for one watch (package watch); a single change may be larger. They
// are those of the history and not copies, so it adds nothing to Sum.
const WatchBuffer = 256 * kib

// Sum returns the memory in use if callers reach all bounds at once. requests is the value of -max-request-bytes.
// Both the client port and the Raft port count, since forwarded requests arrive at the latter.
//
// It is an estimate: each budget lets its last message exceed it, so that one of any size gets its turn.
func Sum(requests int) uint64 {
	const most = 1 << 60 // no overflow
	watches := min(uint64(requests), most)
	others := watches + watches/PriorityShare
	port := uint64(Held + 2*Unsent(Held))
	return others + watches + Scans + 2*port + JSONResponses
}
