// Package compat has only tests, which compare this version of kv with a release. `make compat` builds both programs
// and names them in $KV_NEW and $KV_RELEASE; without these, the tests that need them are skipped.
//
// What the release does is read from its binary each time, so there are no expected results to keep up to date.
package compat
