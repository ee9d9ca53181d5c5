package lessons

import "kv/repl/command"

// GiveStep makes the next `learn LESSON` play that lesson up to a step, which counts from 1. The step after the last
// one is the end of the lesson. Call GiveStep before the first command.
func GiveStep(s *command.State, step int) { courseOf(s).firstStep = step }
