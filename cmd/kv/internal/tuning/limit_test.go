package tuning

import "testing"

func TestA32BitProcessCannotUseALargeMachine(t *testing.T) {
	machine := MemoryLimit{16 << 30, "the machine"}
	if got := machine.lower(addressLimit(32)); got.Bytes != 2<<30 {
		t.Errorf("with 32 bits: %v", got)
	}
	if got := machine.lower(addressLimit(64)); got != machine {
		t.Errorf("with 64 bits: %v", got)
	}
}
