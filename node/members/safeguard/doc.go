// Package safeguard keeps an accident from destroying the last copy of the data, or from misleading clients.
//
//   - A member whose files were deleted keeps running, but proposes no writes (Files).
//   - A member stops if its log has forked from its cluster's, and serves nobody if `kv recover` has replaced that
//     cluster (Forks). Both outlast a restart (Mark). DESIGN.md has the rules.
//   - A member that has lost its data and was then bootstrapped serves no keys (CheckMistaken).
package safeguard
