package route

import (
	"context"
	"errors"

	"kv/internal/mux"
	"kv/internal/requestid"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// reply is how an attempt has ended.
type reply struct {
	address string
	conn    *conn  // nil if the pool has none for the address
	answer  answer // nil after an error
	sent    bool   // the member may have received the request
	err     error
}

// discard releases an answer that the request does not use.
func (p reply) discard() {
	if stream, ok := p.answer.(interface{ Close() }); ok {
		stream.Close()
	}
}

func (c *conn) reply(got answer, sent bool, err error) reply {
	if err != nil {
		got = nil
	}
	return reply{address: c.address, conn: c, answer: got, sent: sent, err: err}
}

func (c *conn) callReply(call *mux.Call, sent bool, err error) reply {
	got, _ := call.Response.(answer)
	return c.reply(got, sent, err)
}

// conclude learns from the reply to an attempt. It returns the error of the attempt, or sets the answer of the request.
func (r *Router) conclude(ctx context.Context, q *request, ended reply) *kverr.Error {
	address, c, err := ended.address, ended.conn, ended.err
	if c == nil {
		return kverr.From(err)
	}
	if err == nil {
		err = r.checkAnswer(address, q, ended.answer.GetHeader())
	}
	if err == nil {
		if !q.Local {
			r.waiters.wake()
		}
		q.answer = ended.answer
		q.report(address, true)
		return nil
	}
	ended.discard()
	if r.ctx.Err() != nil && !ended.sent {
		return errClosed()
	}
	e := r.unlessMoved(ctx, c, judge(err, q.Kind == Read, ended.sent, r.problem(c)))
	r.awaitNewKey(ctx, q.timeout(), e)
	e = r.reconnectForNewKey(c, e)
	r.noteMismatch(e)                        // the request may go on for long
	if q.At == "" && requestid.IsResult(e) { // a conflict is an answer, too, and a standby may get no other
		r.refreshMembers(address, nil, refreshAfterAnswer)
	}
	if e.Leader != nil {
		r.members.noteLeader(*e.Leader, address)
	}
	if news := r.unseenElection(q); news != nil && news.excuses(address, isCutShort(e)) {
		return e
	}
	switch next := decide(q.Kind, e); {
	case e.Outcome == kverr.NotDone && (next == giveUp || next == backOff): // another member would say the same
	case !isCutShort(e):
		r.members.doubt(address)
	case errors.Is(ctx.Err(), context.Canceled):
		r.noteCancellation(address, q)
	default:
		r.noteSilence(address)
	}
	return e
}

// checkAnswer learns from the header of an answer. It returns an error if the wrong node has answered.
func (r *Router) checkAnswer(address string, q *request, header *kvv1.Header) error {
	if err := r.answered(address, q, header); err != nil {
		return err
	}
	if !q.mayBeForwarded() && q.At != address && q.At != "" && header.GetMember() != q.At {
		return kverr.ErrWrongReceiver.Withf("%s answers at the address of %s", header.GetMember(), q.At)
	}
	return nil
}
