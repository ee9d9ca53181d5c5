package lessons

import (
	"kv/repl/command"
	"kv/repl/session"
)

// Give lets `learn FILE` start a lesson in a browser tab, which has no files. Call it before the first command.
func Give(s *command.State, file, text string) { *command.Of[givenFile](s) = givenFile{file, text} }

// GiveStep makes the next `learn LESSON` play that lesson up to a step, which counts from 1. The step after the last
// one is the end of the lesson. Call GiveStep before the first command.
func GiveStep(s *command.State, step int) { command.Of[course](s).firstStep = step }

// KeepDone lets a browser tab remember the finished lessons. done has the names of those from earlier visits, and save
// is called for each lesson that is finished from now on. Call KeepDone before the first command.
func KeepDone(s *command.State, done []string, save func(name string)) {
	command.Of[session.LessonsDone](s).KeepWith(done, save)
}
