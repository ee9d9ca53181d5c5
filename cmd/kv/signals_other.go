//go:build !unix

package main

import "os"

func ignoreTerminal() {}

func endingSignals() []os.Signal { return []os.Signal{os.Interrupt} }

func dieOfInterrupt() {}
