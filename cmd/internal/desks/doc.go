// Package desks has only tests, which use a compiled kv as a student does on the first day: the README's playground,
// three processes with a kill, a backup and, on Windows, the keys of the prompt.
//
// `make desks` runs them for Windows under Wine, and for arm64 under QEMU. To run them on your own system:
//
//	go build -o dist/ ./cmd/kv
//	go test -tags desks -count 1 ./cmd/internal/desks -kv ../../../dist/kv
//
// They import no package of kv, so they compile in seconds for any system.
package desks
