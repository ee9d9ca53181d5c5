// Package state has the values that a session keeps between two commands, such as its watches or the lessons that are
// done. They are fields of command.State.
package state
