// Package planted has switches for deliberate bugs, with which tests prove that our checker finds such
// bugs. They are always false, except in builds with the tag planted.
//
// In those builds the environment variable KV_PLANTED has the names of the active bugs, separated by
// commas. In all others the switches are constants, and the compiler removes the code behind them.
package planted

// The names of the bugs.
const (
	// NameUnconfirmedReads: a member answers reads without a leader that has confirmed its leadership
	// with a majority.
	NameUnconfirmedReads = "unconfirmed-reads"
	// NameEarlyAcknowledgement: a log entry counts as stored before its fsync, which only the next write
	// does.
	NameEarlyAcknowledgement = "early-acknowledgement"
	// NameForgottenVote: a member forgets its term and vote when it restarts.
	NameForgottenVote = "forgotten-vote"
	// NameLostSessions: snapshots lack the client sessions.
	NameLostSessions = "lost-sessions"
	// NameOneCondition: a transaction checks only the first of its conditions.
	NameOneCondition = "one-condition"
	// NameJoinedRound: a read joins a round of confirmation that has already started.
	NameJoinedRound = "joined-round"
)
