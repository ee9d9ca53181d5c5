package node

import (
	"context"

	"kv/node/fsm"
	"kv/node/members"
	kvv1 "kv/proto/kv/v1"
)

// LastIndex returns the index of the last log entry.
func (n *Node) LastIndex() uint64 { return n.member.Load().consensus.Status().LastIndex }

// SendsProgress reports whether the node sends progress messages to watches.
func (n *Node) SendsProgress() bool { return n.member.Load().replica.Fresh() }

// ForwardPut sends a put to the leader.
func (n *Node) ForwardPut(ctx context.Context, req *kvv1.PutRequest) error {
	return n.member.Load().forwarder.Call(ctx, kvv1.KV_Put_FullMethodName, req, new(kvv1.PutResponse))
}

// Newcomers returns the part of a member that asks the others who the members are.
func (n *Node) Newcomers() *members.Newcomers { return n.member.Load().newcomers }

// BeginRemoval has the leader delete a member's row, which is the first step of a removal.
func (n *Node) BeginRemoval(ctx context.Context, name string) error {
	m := n.member.Load()
	row, _ := m.replica.Machine.Member(name)
	remove := &kvv1.RemoveMemberCommand{Name: name, Incarnation: row.GetIncarnation()}
	command, err := fsm.AppendCommand(nil, &kvv1.Command{Op: &kvv1.Command_RemoveMember{RemoveMember: remove}})
	if err != nil {
		return err
	}
	_, err = m.consensus.ProposeOwn(ctx, command)
	return err
}
