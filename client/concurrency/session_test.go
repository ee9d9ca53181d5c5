//go:build slow

package concurrency

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"kv/client"
)

// beginSession starts a session whose lease was renewed now and lasts for 9 s.
func beginSession(renew func(context.Context) (time.Duration, error)) *Session {
	s := new(Session)
	s.start(time.Now(), 9*time.Second, renew)
	return s
}

func TestSessionIsRenewedEveryThird(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var at []time.Duration
		s := beginSession(func(context.Context) (time.Duration, error) {
			at = append(at, time.Since(began))
			return 9 * time.Second, nil
		})
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if len(at) != 3 || at[0] != 3*time.Second || at[2] != 9*time.Second || s.Err() != nil {
			t.Errorf("renewed at %v, %v", at, s.Err())
		}
		s.end(ErrSessionClosed)
		<-s.Done()
	})
}

// The time counts from the start of the last successful renewal, not from its end, and a renewal
// that hangs does not prolong it.
func TestSessionEndsWhenItsLeaseMayHave(t *testing.T) {
	t.Parallel()
	for name, renew := range map[string]func(context.Context) error{
		"renewals hang": func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() },
		"renewals fail": func(context.Context) error { return client.ErrNoLeader },
		"no permission": func(context.Context) error { return client.ErrPermissionDenied },
		"an answer comes too late": func(context.Context) error {
			time.Sleep(time.Minute)
			return nil
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			began, n := time.Now(), 0
			s := beginSession(func(ctx context.Context) (time.Duration, error) {
				if n++; n == 1 { // slow, but in time: it counts from 3 s on
					time.Sleep(2 * time.Second)
					return 9 * time.Second, nil
				}
				return 9 * time.Second, renew(ctx)
			})
			<-s.Done()
			if lived := time.Since(began); lived != 12*time.Second || !errors.Is(s.Err(), ErrSessionLost) {
				t.Errorf("%s: lost after %v, %v", name, lived, s.Err())
			}
			s.background.Wait()
		})
	}
}

func TestSessionTakesTheNewTTL(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		began, n := time.Now(), 0
		s := beginSession(func(ctx context.Context) (time.Duration, error) {
			switch n++; {
			case n < 4:
				return 0, client.ErrUnreachable
			case n == 4:
				return 30 * time.Second, nil
			}
			<-ctx.Done()
			return 0, ctx.Err()
		})
		<-s.Done()
		const renewed = 3*time.Second + 3*250*time.Millisecond
		if lived := time.Since(began); lived != renewed+30*time.Second {
			t.Errorf("lost after %v", lived)
		}
	})
}
