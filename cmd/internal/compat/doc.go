// Package compat has only tests, which compare this version of kv with the releases. `make compat` builds the programs
// and names them in $KV_NEW and in $KV_RELEASES, a list like $PATH; without these, the tests that need them are skipped.
//
// What a release does is read from its binary each time, so there are no expected results to keep up to date.
package compat
