package lessons

import "kv/repl/command"

// Give lets `learn FILE` start a lesson in a browser tab, which has no files. Call it before the first command.
func Give(s *command.State, file, text string) { *command.Of[givenFile](s) = givenFile{file, text} }
