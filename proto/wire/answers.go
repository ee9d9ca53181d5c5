package wire

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"
)

// Numbers of the fields of kvv1.Answer that hold its result.
const (
	AnswerPut     protowire.Number = 4
	AnswerGet     protowire.Number = 5
	AnswerDelete  protowire.Number = 6
	AnswerTxn     protowire.Number = 7
	AnswerFailure protowire.Number = 8
	AnswerTTL     protowire.Number = 9
)

// Answer is a kvv1.Answer whose result is still encoded. A client decodes it into memory that the
// call has already.
type Answer struct {
	ID, Revision, AppliedIndex uint64
	// Result is the number of the field that holds the result, 0 if there is none, and Body is
	// the result's message.
	Result protowire.Number
	Body   []byte
	// TTLMs is the result if that is AnswerTTL, which is not a message.
	TTLMs uint64
}

// AppendAnswers decodes a kvv1.StreamResponse. It appends the answers to answers, and returns the
// encoded header, too. They share the memory of data.
func AppendAnswers(answers []Answer, data []byte) (_ []Answer, header []byte, err error) {
	for len(data) > 0 {
		num, typ, value, n := consumeField(data)
		if n < 0 {
			return nil, nil, fmt.Errorf("malformed StreamResponse: %w", protowire.ParseError(n))
		}
		data = data[n:]
		switch {
		case num == 1 && typ == protowire.BytesType:
			header = value.bytes
		case num == 2 && typ == protowire.BytesType:
			answers = append(answers, Answer{})
			if n := answers[len(answers)-1].decode(value.bytes); n < 0 {
				return nil, nil, fmt.Errorf("malformed Answer: %w", protowire.ParseError(n))
			}
		}
	}
	return answers, header, nil
}

// decode returns a negative number if the message is malformed. Unknown fields are skipped.
func (a *Answer) decode(data []byte) int {
	for len(data) > 0 {
		num, typ, value, n := consumeField(data)
		if n < 0 {
			return n
		}
		data = data[n:]
		switch {
		case num == 1 && typ == protowire.VarintType:
			a.ID = value.number
		case num == 2 && typ == protowire.VarintType:
			a.Revision = value.number
		case num == 3 && typ == protowire.VarintType:
			a.AppliedIndex = value.number
		case AnswerPut <= num && num <= AnswerFailure && typ == protowire.BytesType:
			a.Result, a.Body = num, value.bytes
		case num == AnswerTTL && typ == protowire.VarintType:
			a.Result, a.Body, a.TTLMs = num, nil, value.number
		}
	}
	return 0
}

// fieldValue is the value of a field: bytes or a varint. Other types are not needed here.
type fieldValue struct {
	bytes  []byte
	number uint64
}

// consumeField is protowire.ConsumeField with the value.
func consumeField(data []byte) (num protowire.Number, typ protowire.Type, value fieldValue, n int) {
	num, typ, n = protowire.ConsumeTag(data)
	if n < 0 {
		return num, typ, value, n
	}
	var size int
	switch typ {
	case protowire.VarintType:
		value.number, size = protowire.ConsumeVarint(data[n:])
	case protowire.BytesType:
		value.bytes, size = protowire.ConsumeBytes(data[n:])
	default:
		size = protowire.ConsumeFieldValue(num, typ, data[n:])
	}
	if size < 0 {
		return num, typ, value, size
	}
	return num, typ, value, n + size
}
