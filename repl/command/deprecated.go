package command

import "kv/proto/dial"

// Address returns HOST:PORT for the ways in which people write a client address.
//
// Deprecated: Use dial.Address.
func Address(text string) string { return dial.Address(text) }
