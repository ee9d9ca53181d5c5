package connlimit

import (
	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc"

	"kv/proto/kverr"
)

// stream counts the messages of a call with streams.
type stream struct {
	grpc.ServerStream
	call          *call
	clientStreams bool
	answers       *semaphore.Weighted
	in            incoming // for RecvMsg
	out           outgoing // for SendMsg
	late          error    // of SendMsg: the caller did not read in time
}

// RecvMsg implements grpc.ServerStream.
func (s *stream) RecvMsg(m any) error {
	s.in = incoming{message: m}
	err := s.ServerStream.RecvMsg(&s.in)
	s.in.message = nil
	if err != nil {
		return err
	}
	s.call.received(s.in.bytes, !s.clientStreams)
	return s.in.err
}

// SendMsg implements grpc.ServerStream, with the errors of reserve.
func (s *stream) SendMsg(m any) error {
	if s.late != nil {
		return s.late
	}
	r, err := reserve(s.Context(), s.call.conn, s.answers, m, messageSize(m))
	if err != nil {
		s.late = kverr.From(err).WithOutcome(kverr.NotDone)
		return s.late
	}
	s.out = outgoing{message: m, reserved: r}
	err = s.ServerStream.SendMsg(&s.out)
	s.out = outgoing{}
	return err
}
