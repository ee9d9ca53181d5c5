package node

import "kv/node/fsm"

// StateMachine returns the node's state machine.
func (n *Node) StateMachine() *fsm.Machine { return n.member.Load().machine }
