package faults

import (
	"kv/proto/kverr"
	"kv/repl/command"
)

// notNodes has advice for the words that a person gives to `stop`, `kill` or `start`, and that name no node.
var notNodes = map[string]string{
	"watch":  "`watch PREFIX` starts a watch, and Ctrl-C ends it.",
	"load":   "`load 500` starts a load, and `load stop` ends it.",
	"chaos":  "`chaos` starts a run, and Ctrl-C ends it.",
	"lesson": "`learn` lists the lessons, and `learn stop` leaves one.",
	"node":   "Leave out the word `node`.",
	"member": "Leave out the word `member`.",
}

// adviseNoNode adds what was probably meant to the error for a word that names no node.
func (a action) adviseNoNode(word string, err error) error {
	if !a.takesRoles() && command.IsNodeName(word) { // the action is to make the node run
		return kverr.Advise(err, "To start a new node, write `add "+word+"`.")
	}
	return kverr.Advise(err, notNodes[word])
}
