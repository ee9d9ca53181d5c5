package quorum

import "testing"

func TestMajorityIsTheSmallestNumberThatOverlaps(t *testing.T) {
	for voters := 1; voters <= 9; voters++ {
		size := Majority(voters)
		if 2*size <= voters {
			t.Errorf("two groups of %d of %d voters need not share a member", size, voters)
		}
		if 2*(size-1) > voters {
			t.Errorf("%d of %d voters would do", size-1, voters)
		}
	}
}
