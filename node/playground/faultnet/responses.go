package faultnet

import (
	"context"
	"reflect"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	kvv1 "kv/proto/kv/v1"
)

// arrival is a response that a stream has received, on its way back through the network, or the end of the stream.
type arrival struct {
	msg     any
	pending *pending // nil if it is not intercepted
	err     error
}

// RecvMsg receives a response. From the first one that is intercepted on, a goroutine receives them, so that each is
// delayed from when it was sent, and not from when the one before was delivered.
func (s *stream) RecvMsg(msg any) error {
	r := s.next(msg)
	if r.pending != nil {
		r.err = s.wait(r.pending)
	}
	if cause := context.Cause(s.ctx); r.err != nil && cause != nil && status.Code(cause) != codes.Unknown {
		r.err = cause
	}
	if r.err != nil || s.single {
		s.cancel(nil)
	}
	return r.err
}

// next fills in the next response, which may still be on its link.
func (s *stream) next(msg any) arrival {
	if s.responses == nil {
		r := s.receive(msg)
		if r.pending != nil && !s.single {
			s.receiveAhead(reflect.TypeOf(msg).Elem())
		}
		return r
	}
	select {
	case r := <-s.responses:
		if s.ctx.Err() == nil { // otherwise receiveAll may have discarded an earlier one
			reflect.ValueOf(msg).Elem().Set(reflect.ValueOf(r.msg).Elem())
			return r
		}
		s.discard(r.pending)
	case <-s.ctx.Done():
	}
	return arrival{err: status.FromContextError(s.ctx.Err()).Err()}
}

// receive receives a response and puts it on its link.
func (s *stream) receive(msg any) arrival {
	r := arrival{msg: msg, err: s.ClientStream.RecvMsg(msg)}
	request := s.takeAppend()
	if r.err == nil && s.n.active.Load() && s.to != "" {
		m := describeResponse(s.method, request, msg)
		m.From, m.To, m.Call = s.to, s.from, s.call.Load()
		r.pending = s.n.send(m, true)
	}
	return r
}

// takeAppend removes and returns the append that the next response answers, nil on other streams.
func (s *stream) takeAppend() *kvv1.AppendEntriesRequest {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.appends) == 0 {
		return nil
	}
	request := s.appends[0]
	s.appends = slices.Delete(s.appends, 0, 1)
	return request
}

// receiveAhead starts the goroutine that receives the further responses, which are of a type.
func (s *stream) receiveAhead(of reflect.Type) {
	responses := make(chan arrival, window)
	if s.n.spawn(func() { s.receiveAll(of, responses) }) {
		s.responses = responses
	}
}

func (s *stream) receiveAll(of reflect.Type, responses chan arrival) {
	defer context.AfterFunc(s.n.ctx, func() { s.cancel(errStopped) })()
	for open := true; open; {
		r := s.receive(reflect.New(of).Interface())
		select {
		case responses <- r:
			open = r.err == nil
		case <-s.ctx.Done():
			s.discard(r.pending)
			open = false
		}
	}
	<-s.ctx.Done() // RecvMsg ends it with the last response
	for {
		select {
		case r := <-responses:
			s.discard(r.pending)
		default:
			return
		}
	}
}

// wait waits for a response. Its loss is an error at once, other than for a unary call, because TCP never omits a part of
// a stream.
func (s *stream) wait(p *pending) error {
	select {
	case <-p.delivered:
		return nil
	case <-p.lost:
		return errLost
	case <-s.ctx.Done():
		s.n.giveUp(p)
		return status.FromContextError(s.ctx.Err()).Err()
	}
}
