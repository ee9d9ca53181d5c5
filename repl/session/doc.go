// Package session has what the commands of a session share, so that they need not import each other: observers,
// questions, watches in the background, and small values such as the last write or the lessons that are done.
// repl/DESIGN.md lists who writes and who reads each value.
package session
