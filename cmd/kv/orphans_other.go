//go:build !linux

package main

func collectOrphans() {}
