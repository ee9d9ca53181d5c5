// Package safeguard keeps an accident from destroying the last copy of the data, or from misleading clients.
//
//   - A member whose files were deleted keeps running, but proposes no writes (Files).
//   - A member stops if its cluster has lost entries that it has applied, and does not start again (MarkDiverged).
//   - A member that has lost its data and was then bootstrapped serves no keys (CheckMistaken).
package safeguard
