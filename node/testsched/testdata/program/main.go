// This program is not a test, and tries to turn syncs off.
package main

import "kv/node/testsched"

func main() { testsched.SkipSyncs() }
