package lessons

import (
	"embed"
	"sync"

	"kv/internal/words"
	"kv/repl/command"
	"kv/repl/lessons/lessonfile"
)

// lesson is a file in its place in the course.
type lesson struct {
	*lessonfile.Lesson
	number int // from 1; 0 for a lesson from a file
}

//go:embed *.kv
var files embed.FS

// all returns the lessons that are part of the program, in the order of their numbers.
var all = sync.OnceValue(func() []*lesson {
	entries, _ := files.ReadDir(".") // the files are part of the program
	var lessons []*lesson
	for i, e := range entries {
		text, _ := files.ReadFile(e.Name())
		l, err := parse(e.Name(), string(text))
		if err != nil {
			panic(err) // the tests play all of them
		}
		l.number = i + 1
		lessons = append(lessons, l)
	}
	return lessons
})

func parse(file, text string) (*lesson, error) {
	l, err := lessonfile.Parse(file, text)
	if err != nil {
		return nil, err
	}
	return &lesson{Lesson: l}, nil
}

// with returns the lesson with another form of its file.
func (l *lesson) with(file *lessonfile.Lesson) *lesson { return &lesson{file, l.number} }

// bind parses the commands of the lesson in a session.
func (l *lesson) bind(env *command.Env, constants lessonfile.Variables) *lesson {
	return l.with(l.Bind(env.Parse, constants))
}

// mostSlips is how many slips are reported.
const mostSlips = 10

// warn tells the author of a bound lesson of its slips.
func (l *lesson) warn(env *command.Env) {
	slips := l.Slips(env.Parse)
	for _, s := range slips[:min(len(slips), mostSlips)] {
		env.Note("%s:%d: warning: %s", l.File, s.Line, s.Text)
	}
	if len(slips) > mostSlips {
		env.Note("%s: %s more", l.File, words.Count(len(slips)-mostSlips, "warning"))
	}
}
