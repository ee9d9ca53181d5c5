package cluster

import "slices"

// LinkedGroup returns so many voters that are all linked to each other, or nil if there are not so many.
//
// Only such a majority is sure to elect a leader. Suppose that n1 reaches n2 and n3, which do not reach each other,
// and that three votes are needed. Only n1 can get them, but n2 refuses its vote if it has a longer log.
func LinkedGroup(voters []string, size int, linked func(a, b string) bool) []string {
	if len(voters) < size {
		return nil
	}
	for i, a := range voters {
		for _, b := range voters[:i] {
			if linked(a, b) {
				continue
			}
			group := LinkedGroup(without(voters, a), size, linked)
			if group == nil {
				group = LinkedGroup(without(voters, b), size, linked)
			}
			return group
		}
	}
	return voters[:size]
}

// LinksTolerated returns how many of the voters may fail, whichever they are, so that a LinkedGroup of the needed size
// is left. It is 0 if there is no such group even now.
func LinksTolerated(voters []string, needed int, linked func(a, b string) bool) int {
	if LinkedGroup(voters, len(voters), linked) != nil {
		return max(0, len(voters)-needed)
	}
	failures := 0
	for survives(voters, needed, failures+1, linked) {
		failures++
	}
	return failures
}

// survives reports whether a Group is left after any failures of a given number. Failures that leave no group must
// include a member of the first group that is found, so only those members are tried.
func survives(voters []string, needed, failures int, linked func(a, b string) bool) bool {
	group := LinkedGroup(voters, needed, linked)
	if group == nil || failures == 0 {
		return group != nil
	}
	return !slices.ContainsFunc(group, func(failed string) bool {
		return !survives(without(voters, failed), needed, failures-1, linked)
	})
}

func without(names []string, name string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(other string) bool { return other == name })
}
