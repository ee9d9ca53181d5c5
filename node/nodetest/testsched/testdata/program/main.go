// This program is not a test, and tries to turn syncs off.
package main

import "kv/node/nodetest/testsched"

func main() { testsched.SkipSyncs() }
