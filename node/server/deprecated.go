package server

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
	"kv/proto/wire"
)

// This file translates the requests of protocol 1, which have other field numbers on the same routes. It does
// so before they are checked, authorized or forwarded. A request counts as old only if no current client can
// have sent it:
//
//	Delete  it has a condition or a range, whose wire types differ        translated
//	List    see isOldList                                                 translated, also the answer
//	Txn     it has a put with a lease above 1, where there is a bool now  refused
//	        it is from package client and has a list without sort_by     refused

var (
	oldDelete = map[protowire.Number]oldField{
		1: {delimited, 1}, // key
		2: {varint, 3},    // if_mod_revision
		3: {varint, 4},    // prev
		4: {delimited, 2}, // range
		5: {delimited, 5}, // request_id
	}
	oldList = map[protowire.Number]oldField{
		1: {delimited, 0}, // prefix
		2: {varint, 2},    // limit
		3: {varint, 3},    // keys_only
		4: {varint, 7},    // consistency
		5: {delimited, 1}, // range
		6: {varint, 5},    // reverse
		7: {varint, 4},    // count_only
		8: {varint, 8},    // revision
		9: {varint, 6},    // sort_by
	}
)

// oldCodec adds the old requests to the current codec. Each request is decoded as a current one first. Only if that
// fails or may have lost a value are its bytes looked at again.
type oldCodec struct{ wire.ServerCodec }

// withProtocol1 returns a codec that also accepts the requests of protocol 1. It needs registerProtocol1.
func withProtocol1(current wire.ServerCodec) encoding.CodecV2 { return oldCodec{current} }

// Unmarshal implements encoding.CodecV2.
func (c oldCodec) Unmarshal(data mem.BufferSlice, v any) error {
	if list, ok := v.(*anyList); ok {
		list.decode(c.ServerCodec, data)
		return nil
	}
	err := c.ServerCodec.Unmarshal(data, v)
	if errors.Is(err, wire.ErrTooManyElements) || errors.Is(err, wire.ErrTooDeep) {
		return err
	}
	suspect := err != nil
	eachOp(v, func(op *kvv1.RequestOp) { suspect = suspect || op.GetPut().GetPrev() })
	if !suspect {
		return nil
	}
	var translate func([]byte) []byte
	switch v.(type) {
	case *kvv1.DeleteRequest:
		translate = translateDelete
	case *kvv1.TxnRequest:
		translate = markOldPuts
	case *kvv1.StreamRequest:
		translate = translateCalls
	default:
		return err
	}
	return c.ServerCodec.Unmarshal(mem.BufferSlice{mem.SliceBuffer(translate(data.Materialize()))}, v)
}

func translateCalls(request []byte) []byte {
	const calls, callDelete, callTxn = 2, 5, 6
	return edit(request, calls, func(call []byte) []byte {
		return edit(edit(call, callDelete, translateDelete), callTxn, markOldPuts)
	})
}

func translateDelete(request []byte) []byte {
	old, ok := parseOld(request, oldDelete)
	if !ok || !old.has(2) && !old.has(4) {
		return request
	}
	return old.renumber(oldDelete)
}

// markOldPuts replaces each old put with a lease by oldOp.
func markOldPuts(txn []byte) []byte {
	const success, failure, opPut, oldLease = 2, 3, 1, 4
	mark := func(op []byte) []byte {
		for put := range fieldsOf(op) {
			for f := range fieldsOf(put.body()) {
				if put.num == opPut && f.num == oldLease && f.number() > 1 {
					return oldOp
				}
			}
		}
		return op
	}
	return edit(edit(txn, success, mark), failure, mark)
}

// oldOp is the encoding of an operation that checkOldOp refuses: it has no request, only an unknown field.
var oldOp = protowire.AppendVarint(protowire.AppendTag(nil, protowire.MaxValidNumber, varint), 1)

// checkOldOp refuses an operation that was recognized as an old one. Its sender would misread the results of the
// whole transaction.
func checkOldOp(op *kvv1.RequestOp) error {
	if bytes.Equal(op.ProtoReflect().GetUnknown(), oldOp) {
		return kverr.ErrInvalid.Withf("the transaction has the format of protocol 1, which this version cannot serve: upgrade the client")
	}
	return nil
}

// markOldLists replaces the lists without sort_by in a request of package client, which sets it since protocol 2.
func markOldLists(ctx context.Context, req any) {
	eachOp(req, func(op *kvv1.RequestOp) {
		if list := op.GetList(); list != nil && list.GetSortBy() == kvv1.SortBy_SORT_BY_UNSPECIFIED && isGoClient(ctx) {
			op.Request = nil
			op.ProtoReflect().SetUnknown(oldOp)
		}
	})
}

// eachOp calls f with the operations of the outermost transactions in a request. Protocol 1 had no nested ones.
func eachOp(req any, f func(*kvv1.RequestOp)) {
	switch req := req.(type) {
	case *kvv1.TxnRequest:
		for _, ops := range [][]*kvv1.RequestOp{req.GetSuccess(), req.GetFailure()} {
			for _, op := range ops {
				f(op)
			}
		}
	case *kvv1.StreamRequest:
		for _, call := range req.GetCalls() {
			eachOp(call.GetTxn(), f)
		}
	}
}

// isGoClient reports whether a call is from package client of any release. That names its codec in the content
// type, which grpcurl and generated Go stubs do not.
func isGoClient(ctx context.Context) bool {
	agent := metadata.ValueFromIncomingContext(ctx, "user-agent")
	return slices.Contains(metadata.ValueFromIncomingContext(ctx, "content-type"), "application/grpc+proto") &&
		len(agent) == 1 && strings.HasPrefix(agent[0], "grpc-go/")
}

// oldRegistrar adds the translations that need the context of a call to the service KV.
type oldRegistrar struct{ grpc.ServiceRegistrar }

// registerProtocol1 returns a registrar for a server that has the codec of withProtocol1.
func registerProtocol1(r grpc.ServiceRegistrar) grpc.ServiceRegistrar { return oldRegistrar{r} }

// RegisterService implements grpc.ServiceRegistrar.
func (r oldRegistrar) RegisterService(d *grpc.ServiceDesc, implementation any) {
	if d.ServiceName == kvv1.KV_ServiceDesc.ServiceName {
		d = withOldRequests(*d)
	}
	r.ServiceRegistrar.RegisterService(d, implementation)
}

func withOldRequests(d grpc.ServiceDesc) *grpc.ServiceDesc {
	d.Methods, d.Streams = slices.Clone(d.Methods), slices.Clone(d.Streams)
	for i, m := range d.Methods {
		if m.MethodName != "Txn" {
			continue
		}
		d.Methods[i].Handler = func(service any, ctx context.Context, decode func(any) error, outer grpc.UnaryServerInterceptor) (any, error) {
			return m.Handler(service, ctx, func(req any) error {
				err := decode(req)
				markOldLists(ctx, req)
				return err
			}, outer)
		}
	}
	for i, s := range d.Streams {
		d.Streams[i].Handler = func(service any, to grpc.ServerStream) error { return s.Handler(service, &oldStream{ServerStream: to}) }
	}
	return &d
}

// oldStream translates the messages of a stream of the service KV.
type oldStream struct {
	grpc.ServerStream
	oldList bool // the request was one
}

// RecvMsg implements grpc.ServerStream.
func (s *oldStream) RecvMsg(m any) error {
	list, ok := m.(*kvv1.ListRequest)
	if !ok {
		err := s.ServerStream.RecvMsg(m)
		markOldLists(s.Context(), m)
		return err
	}
	received := anyList{current: list}
	if err := s.ServerStream.RecvMsg(&received); err != nil || received.doubtful == nil {
		return err
	}
	data := received.doubtful
	old, ok := parseOld(data, oldList)
	s.oldList = ok && isOldList(s.Context(), old)
	if s.oldList {
		data = old.renumber(oldList)
	}
	list.Reset()
	if err := wire.Unmarshal(data, list); err != nil {
		return kverr.ErrInvalid.Withf("cannot decode the request: %v", err)
	}
	if prefix := old[1].body(); s.oldList && len(prefix) > 0 {
		if list.Range != nil {
			return kverr.ErrInvalid.Withf("a prefix and a range exclude each other")
		}
		list.Range = &kvv1.Range{From: prefix, To: prefixEnd(prefix)}
	}
	return nil
}

// SendMsg implements grpc.ServerStream. In an old ListResponse, count and freshness have each other's numbers.
func (s *oldStream) SendMsg(m any) error {
	page, ok := m.(*kvv1.ListResponse)
	if !ok || !s.oldList {
		return s.ServerStream.SendMsg(m)
	}
	const oldFreshness, oldCount = 4, 5
	swapped := protowire.AppendVarint(protowire.AppendTag(nil, oldCount, varint), page.GetCount())
	if page.GetFreshness() != nil {
		swapped = wire.AppendField(swapped, oldFreshness, page.GetFreshness())
	}
	old := &kvv1.ListResponse{Header: page.GetHeader(), Kvs: page.GetKvs(), More: page.GetMore()}
	old.ProtoReflect().SetUnknown(swapped)
	return s.ServerStream.SendMsg(old)
}

// anyList is a ListRequest of any protocol. The codec cannot always tell which, because it does not know the caller.
type anyList struct {
	current  *kvv1.ListRequest
	doubtful []byte // the encoded request, if it may be an old one
}

// decode decodes a current request. Each one for which isOldList holds is invalid as such, has an unknown field in its
// range, or has one of the fields 4 and 9.
func (l *anyList) decode(c wire.ServerCodec, data mem.BufferSlice) {
	err := c.Unmarshal(data, l.current)
	unknown := l.current.GetRange().ProtoReflect().GetUnknown()
	if err != nil || len(unknown) > 0 || l.current.GetCountOnly() || l.current.GetCount() {
		l.doubtful = data.Materialize()
	}
}

// isOldList reports whether a ListRequest is an old one. It has a range where there is a bool now, a prefix that
// is no encoded range, or an enum above 1 where there is a bool now. Or it is from package client, whose old
// version always sets the fields 4 and 9, and whose current one 1, 6 and 7.
func isOldList(ctx context.Context, m oldMessage) bool {
	var keys kvv1.Range
	if m.has(5) || proto.Unmarshal(m[1].body(), &keys) != nil || kvv1.CheckKnown(&keys) != nil || m[4].number() > 1 || m[9].number() > 1 {
		return true
	}
	return m.has(4) && m.has(9) && !(m.has(1) && m.has(6) && m.has(7)) && isGoClient(ctx)
}

// prefixEnd returns the first key after all that have a prefix, or nil if there is none.
func prefixEnd(prefix []byte) []byte {
	for i, b := range slices.Backward(prefix) {
		if b < 0xff {
			return append(prefix[:i:i], b+1)
		}
	}
	return nil
}
