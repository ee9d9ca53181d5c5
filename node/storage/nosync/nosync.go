// Package nosync has the switch with which kv's own tests leave out the system calls of a sync.
//
// Package storage reads the switch, and only testsched.SkipSyncs sets it. The program kv does not link testsched, and
// other modules cannot import this package. cmd/kv/layout_test.go keeps it so.
package nosync

import "sync/atomic"

// Enabled is true in a test binary that has called testsched.SkipSyncs.
var Enabled atomic.Bool
