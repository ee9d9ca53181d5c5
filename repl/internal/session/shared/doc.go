// Package shared has the small values that one feature of a session writes and another one reads, such as the last
// write or the lessons that are done. So those features need not import each other. repl/DESIGN.md lists who writes
// and who reads each value.
package shared
