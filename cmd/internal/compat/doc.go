// Package compat has only tests, which compare this version of kv with the last release. `make compat` builds both
// programs, and names them in $KV_NEW and $KV_RELEASE, and the source of the release in $KV_RELEASE_SOURCE. Without
// these variables, the tests that need them are skipped.
//
// What the release does is read from its program and its source each time, so there are no expected results to keep up
// to date. Each intended break has a mark in CHANGELOG.md; see marks_test.go.
package compat
