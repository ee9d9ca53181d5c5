//go:build suites

// Package common is never built. Its import keeps the tests and their libraries in go.mod.
package common

import _ "go.etcd.io/etcd/tests/v3/common"
