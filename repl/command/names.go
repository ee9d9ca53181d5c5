package command

import "regexp"

var nodeName = regexp.MustCompile(`^n[1-9]$`)

// IsNodeName reports whether a node of a playground can have a name.
func IsNodeName(name string) bool { return nodeName.MatchString(name) }
