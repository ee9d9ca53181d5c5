package main

import "testing"

// expectWaitingLine runs a read on a cluster that lacks some members. The line is printed once, and stays.
func expectWaitingLine(t *testing.T, address, _ string) {
	const line = `\Awaiting for .* \(Ctrl-C cancels\)`
	x := open(t, []string{"KV_ADDR=" + address}, "get", "a", "-timeout", "1m")
	x.Wait(line + `\z`)
	x.Press("\x03")
	x.Wait(line + `\n.*error: `)
}
