package script

var glossary = TermList{
	{
		Name: "Raft", also: "consensus", Command: "members", Lesson: "election", Paper: "§2, §5",
		Meaning: "A way for nodes to agree on one order of all writes, even if some of them fail. They elect a leader, which " +
			"copies its log to the others. Agreement of this kind is called consensus. `help words` lists Raft's words.",
	},
	{
		Name: "member", also: "node, server, voter, membership, configuration", Command: "members", Lesson: "members", Paper: "§6",
		Meaning: "A node that belongs to the cluster; the paper says server. A member that may vote is a voter. The list of " +
			"members is kept in the log, so a dead member counts until it is removed.",
	},
	{
		Name: "quorum", also: "majority, minority", Command: "health", Lesson: "no-quorum", Paper: "§2, §5.2",
		Meaning: "More than half of the voters: 2 of 3, or 3 of 5. Any two such majorities have a node in common. That is why " +
			"a term has one leader at most, and why a leader has every entry that was committed in earlier terms.",
	},
	{
		Name: "term", also: "currentTerm", Command: "timeline", Lesson: "election", Paper: "§5.1, figure 5",
		Meaning: "The number of an election, and the time until the next one. A term has one leader, or none. Each node keeps " +
			"the highest term that it knows on its disk, as currentTerm, and refuses messages from older terms.",
	},
	{
		Name: "leader", Command: "leader", Lesson: "election", Paper: "§5.1, §5.3",
		Meaning: "The node that won the election of a term. It puts all writes into its log, and sends them to the others. It " +
			"steps down when it learns of a higher term, or no longer reaches a majority.",
	},
	{
		Name: "follower", Command: "members", Lesson: "election", Paper: "§5.1, figure 4",
		Meaning: "A node that stores the leader's entries and answers requests for its vote. Every node starts as a follower. " +
			"A voter that hears from no leader becomes a candidate.",
	},
	{
		Name: "candidate", Command: "events", Lesson: "timeout", Paper: "§5.2, figure 4",
		Meaning: "A node that asks the others for their votes. With those of a majority, its own included, it becomes the " +
			"leader. If it hears from a leader first, it is a follower again. In kv, a node that only asks for " +
			"pre-votes is a candidate, too, and still has its old term.",
	},
	{
		Name: "learner", also: "non-voter", Command: "members", Lesson: "learner", Paper: "§6",
		Meaning: "A member that gets the log, but has no vote and does not count for the majority. A new member is a learner " +
			"until it has caught up, or for good if it has joined with -learner.",
	},
	{
		Name: "election", also: "leader election", Command: "why election", Lesson: "timeout", Paper: "§5.2",
		Meaning: "How a leader is chosen. A candidate begins a new term, votes for itself, and asks the others for their " +
			"votes. It wins with those of a majority. Until then, writes have to wait.",
	},
	{
		Name: "heartbeat", Command: "members", Lesson: "timeout", Paper: "§5.2",
		Meaning: "An AppendEntries message without entries. The leader sends it again and again to show that it is still " +
			"there, which keeps the followers from starting an election.",
	},
	{
		Name: "election timeout", also: "timeout, heartbeat timeout, election timer, timer", Command: "settings", Lesson: "timeout", Paper: "§5.2, §5.6",
		Meaning: "How long a follower waits for a silent leader before it starts an election. It is random, so that nodes " +
			"rarely start together: in kv, one to three times the heartbeat timeout, by default 1 s. If a majority " +
			"has lost the leader, one starts after 1 s, or outside a playground often after 0.5 s.",
	},
	{
		Name: "vote", also: "votedFor, voteGranted", Command: "status -all", Lesson: "timeout", Paper: "§5.2, §5.4.1",
		Meaning: "A node has one vote in each term. It gives it to the first candidate whose log is at least as up-to-date as " +
			"its own. It writes that name to its disk as votedFor, so that it cannot vote twice, even after a restart.",
	},
	{
		Name: "RequestVote", also: "lastLogIndex, lastLogTerm, candidateId", Command: "events", Lesson: "old-log", Paper: "figure 2",
		Meaning: "The message by which a candidate asks for a vote. It has the new term, and the index and term of the " +
			"candidate's last entry: lastLogIndex and lastLogTerm. The answer has the voter's term, and voteGranted.",
	},
	{
		Name: "up-to-date", also: "election restriction, old log", Command: "log", Lesson: "old-log", Paper: "§5.4.1",
		Meaning: "Of two logs, the one whose last entry has the higher term is more up-to-date; with equal terms, the longer " +
			"one. No node votes for a log that is less up-to-date than its own, so a leader has every entry that " +
			"was committed in earlier terms.",
	},
	{
		Name: "pre-vote", Command: "events", Lesson: "timeout",
		Meaning: "Before it begins a new term, a candidate asks whether it would get the votes. The answer uses up no vote. So " +
			"a node that cannot win does not disturb a good leader. This is from Ongaro's dissertation, 9.6.",
	},
	{
		Name: "split vote", Command: "timeline", Lesson: "split-vote", Paper: "§5.2",
		Meaning: "Several candidates ask at the same time, and none gets a majority. The term ends without a leader. Each " +
			"candidate then waits for a random time, so the next election is rarely split again.",
	},
	{
		Name: "transfer", also: "leadership transfer, TimeoutNow", Command: "timeline", Lesson: "rolling-restart",
		Meaning: "The leader brings a follower up to date, and tells it to start an election at once, with the message " +
			"TimeoutNow. This is from Ongaro's dissertation, 3.10.",
	},
	{
		Name: "log", also: "entry, entries, log entry, log entries, index, log index", Command: "log", Lesson: "unknown", Paper: "§5.3, figure 6",
		Meaning: "All writes in their order, on the disk of each node. An entry has an index, which is its place in the log, " +
			"and the term of the leader that made it. Two logs with the same term at an index are equal up to there.",
	},
	{
		Name: "AppendEntries", also: "append, replication, log replication, leaderCommit, leaderId", Command: "log", Lesson: "log-repair", Paper: "§5.3, figure 2",
		Meaning: "The message by which a leader copies entries to a follower. Besides them it has the leader's term, its " +
			"commitIndex as leaderCommit, and prevLogIndex and prevLogTerm for the consistency check.",
	},
	{
		Name: "consistency check", also: "prevLogIndex, prevLogTerm, log repair, repair, conflict",
		Command: "log", Lesson: "log-repair", Paper: "§5.3, figure 7",
		Meaning: "A follower takes new entries only if it has the one before them, with the index prevLogIndex and the term " +
			"prevLogTerm. Otherwise the leader goes back until the logs match, and the follower replaces what differs.",
	},
	{
		Name: "nextIndex", Command: "status -all", Lesson: "log-repair", Paper: "§5.3, figure 2",
		Meaning: "The index of the next entry that the leader sends to a follower. It is a guess: a new leader begins after " +
			"its own last entry, and goes back whenever the follower refuses.",
	},
	{
		Name: "matchIndex", Command: "status -all", Lesson: "log-repair", Paper: "§5.3, figure 2",
		Meaning: "The index up to which the leader knows that a follower has its log. It begins at 0 in each term, and rises " +
			"with the follower's answers. From these indexes the leader sees what a majority has stored.",
	},
	{
		Name: "commit", also: "committed, uncommitted, commitIndex", Command: "log", Lesson: "unknown", Paper: "§5.3, §5.4.2",
		Meaning: "An entry is committed once a majority has stored it in the term in which it was made, or once a later entry " +
			"is committed. Then every later leader has it. commitIndex is the highest one that a node knows to be committed.",
	},
	{
		Name: "no-op", also: "own term, figure 8", Command: "log", Lesson: "own-term", Paper: "§5.4.2, §8, figure 8",
		Meaning: "The empty entry with which a new leader begins its term. An entry of an older term can still be replaced " +
			"although a majority has stored it. It is safe once this newer entry is committed.",
	},
	{
		Name: "state machine", also: "apply, applied, lastApplied", Command: "diff", Lesson: "race", Paper: "§2, figure 1",
		Meaning: "The keys and values of a node. Each node applies the committed entries to them in the order of the log, so " +
			"all get the same data. lastApplied is the index of the last entry that a node has applied.",
	},
	{
		Name: "safety", also: "safety property, safety properties, figure 3",
		Command: "diff", Lesson: "split-brain", Paper: "§5.4, figure 3",
		Meaning: "What holds at all times, even if nodes crash and messages are late or lost. Raft guarantees five " +
			"properties: Election Safety, Leader Append-Only, Log Matching, Leader Completeness and State Machine " +
			"Safety. `help` explains each of them.",
	},
	{
		Name: "Election Safety", Command: "timeline", Lesson: "split-vote", Paper: "§5.2, figure 3",
		Meaning: "At most one leader is elected in a term. A node has one vote in each term, a leader needs the " +
			"votes of a majority, and any two majorities have a node in common.",
	},
	{
		Name: "Leader Append-Only", also: "append-only", Command: "log", Lesson: "log-repair", Paper: "§5.3, figure 3",
		Meaning: "A leader never overwrites or deletes entries of its own log; it only appends new ones. A node's " +
			"entries can be replaced only while it is a follower.",
	},
	{
		Name: "Log Matching", Command: "log", Lesson: "log-repair", Paper: "§5.3, figure 3",
		Meaning: "If two logs have an entry with the same index and term, they are identical up to that entry. A " +
			"leader makes only one entry for an index, and a follower takes it only after the consistency check.",
	},
	{
		Name: "Leader Completeness", Command: "log", Lesson: "old-log", Paper: "§5.4, figure 3",
		Meaning: "An entry that is committed in a term is in the log of the leader of every later term. A majority " +
			"has stored the entry, a leader needs a vote from one of those nodes, and no node votes for a log " +
			"that is less up-to-date than its own.",
	},
	{
		Name: "State Machine Safety", Command: "diff", Lesson: "own-term", Paper: "§5.4.3, figure 3",
		Meaning: "If a node has applied an entry at an index, no node ever applies a different entry at that index. " +
			"Nodes apply only committed entries, in the order of the log, and every later leader has those.",
	},
	{
		Name: "snapshot", also: "InstallSnapshot, lastIncludedIndex, lastIncludedTerm, log compaction", Command: "log", Lesson: "snapshot", Paper: "§7, figure 13",
		Meaning: "All data as of one entry, lastIncludedIndex. It replaces the log up to there. If a follower needs entries " +
			"that the leader no longer has, the leader sends its snapshot, with the message InstallSnapshot.",
	},
	{
		Name: "partition", also: "split brain, network partition", Command: "health", Lesson: "split-brain", Paper: "§2, §5.3",
		Meaning: "A network that is split into parts. If two parts could confirm writes, that would be a split brain. In Raft " +
			"only a part with a majority can, even while an old leader in another part has not noticed yet.",
	},
	{
		Name: "unknown outcome", also: "unknown, outcome", Command: "log", Lesson: "unknown", Paper: "§8",
		Meaning: "A write without an answer may be in a log, and may be committed later. So it is neither done nor rejected. " +
			"Read the key, or repeat the write in a way that does no harm.",
	},
	{
		Name: "exactly once", also: "once, retry, request ID, idempotent", Command: "log", Lesson: "once", Paper: "§8",
		Meaning: "A client numbers its writes, and the state machine remembers the results of recent ones. If such a " +
			"write is sent again, it gets its result, and changes nothing.",
	},
	{
		Name: "linearizable", also: "linearizability, read index", Command: "check", Lesson: "stale-read", Paper: "§8",
		Meaning: "The cluster acts like a single store: a read sees every write that was confirmed before it began. For that, " +
			"the leader notes its commitIndex, the read index, and checks with a majority that it still leads.",
	},
	{
		Name: "stale read", also: "stale", Command: "list -stale", Lesson: "stale-read", Paper: "§8",
		Meaning: "A read that one node answers alone. It works without a majority, but the value may be old.",
	},
	{
		Name: "revision", also: "version", Command: "list", Lesson: "watch",
		Meaning: "The number of a change to the keys; it means the same on every node. It is not a log index, since an entry " +
			"may have several changes, or none. The version of a key counts only the changes of that key.",
	},
	{
		Name: "watch", Command: "help watch", Lesson: "watch",
		Meaning: "A request for all changes of some keys, in the order of their revisions. If its node fails, it goes on with " +
			"another one from the next revision, so it misses no change while the nodes keep that revision.",
	},
	{
		Name: "transaction", also: "condition, compare-and-swap, cas", Command: "help txn", Lesson: "race",
		Meaning: "Conditions and writes that the nodes apply in one step, so that no other write can come in between.",
	},
	{
		Name: "lease", also: "ttl", Command: "lease list", Lesson: "lock",
		Meaning: "A time after which keys are deleted, unless their owner renews it. The leader decides when it is over, and " +
			"writes that to the log.",
	},
	{
		Name: "fencing token", also: "fencing, token, lock", Command: "help lock", Lesson: "lock",
		Meaning: "The holder of a lock may lose it without noticing. So it gets a token, the revision at which it took the " +
			"lock. A write that has the token as its condition is refused once the lock is lost.",
	},
	{
		Name: "persistent state", also: "sync, fsync, durable, stable storage",
		Command: "status -all", Lesson: "lost-write", Paper: "figure 2",
		Meaning: "What a node must not forget in a crash: its term, its vote and its log. It answers a message only " +
			"after a sync, with which the disk promises that a change will survive a power cut.",
	},
	{
		Name: "Byzantine fault", also: "Byzantine, liar", Command: "why", Lesson: "false-log", Paper: "§2",
		Meaning: "A node breaks the rules and tells the others something false, because of a bug or an attack. Raft " +
			"tolerates only nodes that are silent or slow. In a playground, `lie` shows what one liar can destroy.",
	},
}
