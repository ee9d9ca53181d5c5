package condition

import (
	"sync"

	"kv/repl/command"
)

// said is what commands have told the person at the prompt, so that the news does not repeat it.
type said struct {
	mu        sync.Mutex // guards all below
	condition *Condition
	leader    string
	members   []string
}

// note changes what was said, if a person at the prompt has read it.
func note(env *command.Env, change func(*said)) {
	if s := &In(env).said; env.Audience == command.AtPrompt {
		s.mu.Lock()
		defer s.mu.Unlock()
		change(s)
	}
}

// Said notes that a command has shown a condition.
func Said(env *command.Env, c Condition) { note(env, func(s *said) { s.condition, s.leader = &c, "" }) }

// SaidLeader notes that a command has named a new leader.
func SaidLeader(env *command.Env, name string) { note(env, func(s *said) { s.leader = name }) }

// SaidMember notes that a command has said that a member has joined or was removed.
func SaidMember(env *command.Env, name string) {
	note(env, func(s *said) { s.members = append(s.members, name) })
}

// TakeSaid returns the last arguments of Said and SaidLeader and all those of SaidMember, and forgets them. They are
// zero for none.
func TakeSaid(env *command.Env) (c *Condition, leader string, members []string) {
	s := &In(env).said
	s.mu.Lock()
	defer s.mu.Unlock()
	c, leader, members = s.condition, s.leader, s.members
	s.condition, s.leader, s.members = nil, "", nil
	return c, leader, members
}
