package kverr_test

import (
	"errors"
	"fmt"
	"io"
	"testing"

	"kv/proto/kverr"
)

func TestAdvice(t *testing.T) {
	t.Parallel()
	sent := kverr.ErrNoLeader.WithAdvice("Wait.")
	for _, c := range []struct {
		err  error
		want string
	}{
		{nil, ""},
		{io.EOF, ""},
		{sent, "Wait."},
		{kverr.Advise(sent, ""), "Wait."},
		{kverr.Advise(sent, "Start n2."), "Start n2."},
		{fmt.Errorf("read: %w", kverr.Advise(kverr.Advise(io.EOF, "Inner."), "Outer.")), "Outer."},
		{kverr.ErrUntrusted.WithCause(kverr.Advise(io.EOF, "Check the clock.")), "Check the clock."},
	} {
		if got := kverr.AdviceOf(c.err); got != c.want {
			t.Errorf("the advice of %v is %q, want %q", c.err, got, c.want)
		}
	}
	if err := kverr.Advise(sent, "Start n2."); !errors.Is(err, kverr.ErrNoLeader) || err.Error() != sent.Error() {
		t.Errorf("advice has changed the error to %v", err)
	}
	if err := kverr.Advise(nil, "Wait."); err != nil {
		t.Errorf("advice has made an error of nil: %v", err)
	}
}
