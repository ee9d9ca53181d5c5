package kvv1_test

import (
	"testing"
	"time"

	kvv1 "kv/proto/kv/v1"
)

const gap = kvv1.RevisionGap

func jumped(known uint64, now time.Time) uint64 { return known + gap + kvv1.ClockJump(known, now) }

// Of two backups of one cluster, the one that is restored later continues higher, also if the cluster has jumped.
func TestLaterJumpEndsHigher(t *testing.T) {
	now, monday := time.Date(2027, 1, 4, 0, 0, 0, 0, time.UTC), uint64(3)
	for range 100 {
		tuesday := monday + 1_000_000
		for _, order := range [][2]uint64{{tuesday, monday}, {monday, tuesday}, {monday, monday}} {
			first, second := jumped(order[0], now), jumped(order[1], now.Add(time.Second))
			if second < first+100_000 {
				t.Fatalf("backups at %d continue at %d, and a second later at %d", order, first, second)
			}
		}
		monday = jumped(monday, now)
	}
}

func TestWrongClockLeavesRoomToJump(t *testing.T) {
	for _, year := range []int{1, 1970, 2026, 2200, 9999, 1_000_000} {
		revision := uint64(1)
		for range 4000 {
			next := jumped(revision, time.Date(year, 6, 1, 0, 0, 0, 0, time.UTC))
			if next < revision+gap || next > 1<<53-2*gap {
				t.Fatalf("in the year %d, revision %d jumps to %d", year, revision, next)
			}
			revision = next
		}
	}
}
