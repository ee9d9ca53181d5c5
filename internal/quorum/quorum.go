// Package quorum has the rule on which Raft rests: any two majorities of the voters share a member.
package quorum

// Majority returns the smallest number that is more than half of the voters, such as 2 of 3, and 3 of 4.
func Majority(voters int) int { return voters/2 + 1 }
