// Package safeguard keeps an accident from destroying the last copy of the data, or from misleading clients.
//
//   - A member whose files were deleted keeps running, but proposes no writes (Files).
//   - A member stops if its log has forked from its cluster's, or `kv recover` has replaced that cluster (Forks). It
//     does not start again (MarkDiverged). DESIGN.md has the rules.
//   - A member that has lost its data and was then bootstrapped serves no keys (CheckMistaken).
package safeguard
