// Package members says who the members of a cluster are, and changes that.
//
//   - Roster is what one member knows of the members.
//   - Manager adds, promotes, replaces and removes members, and raises the cluster version, while this member leads.
//   - Registration keeps this member's own row up to date, and finds members that have moved.
//   - VersionGate refuses the commands that the cluster version does not allow yet.
//
// A member is NAME@INCARNATION to Raft. The incarnation is random and is created with the data directory. A member that
// has lost its disk is another one: it no longer has the entries that it confirmed.
//
// Membership is stored twice. The member table has names and addresses, the Raft configuration says who votes. The table
// always changes first. If the leader fails before it has changed the configuration, a joining node asks again, and the
// next leader completes a removal (Manager.Align) as soon as that is safe.
//
// A member votes until a configuration without it is committed. Its own log cannot tell it that, so it stops only when
// another member says so. If it is elected meanwhile, it hands over: a leader never removes itself. If no other voter
// would stay, as after a recovery, it gets its row back (Manager.RegisterSelf).
package members
