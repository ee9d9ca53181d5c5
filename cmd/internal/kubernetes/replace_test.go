//go:build kubernetes && linux

package kubernetes

import "strings"

// replaceSteps replaces members whose Pods do not end at once.
func replaceSteps(s *scenario) []step {
	return []step{
		{"install", func() { s.installMembers(3) }},
		{"a script replaces all members, whose Pods stop slowly", s.replaceAll},
		{"kv-0 is replaced after the loss of its machine", s.replaceOnLostMachine},
	}
}

// replaceAll runs the manual's recipe for each member, and does not wait until the new Pod is ready. A deleted Pod is
// ready until it has stopped, so the check for the next member must never see that Pod.
func (s *scenario) replaceAll() {
	oldClaims := s.claims()
	for _, p := range s.members {
		s.kubelet.stopSlowly(p)
	}
	for _, p := range s.members {
		s.awaitPods(3) // the recipe refuses while a Pod does not exist
		swapNames := strings.NewReplacer("kv-0", p.Metadata.Name, p.Metadata.Name, "kv-0")
		s.sh(swapNames.Replace(s.block("Replace a member", 1)))
	}
	s.expectColor(3)
	for i, old := range oldClaims {
		s.expectNewClaim(i, old)
	}
}

func (s *scenario) replaceOnLostMachine() {
	lost, oldClaim := s.members[0], s.claims()[0]
	s.kubelet.loseMachineOf(lost)
	s.fails("data-kv-0", s.block("Replace a member", 1)+" --timeout 3s")
	s.follow("When a machine is lost", 1)
	s.members = s.awaitMembers(3, lost)
	s.expectNewClaim(0, oldClaim)
	s.kv(s.members[0], "repl", "-c", "expect get color == blue")
}

// expectNewClaim checks that the member with a number no longer has its old claim.
func (s *scenario) expectNewClaim(member int, old claim) {
	s.t.Helper()
	if s.claims()[member].Metadata.UID == old.Metadata.UID {
		s.t.Fatalf("%s was not replaced", old.Metadata.Name)
	}
}
