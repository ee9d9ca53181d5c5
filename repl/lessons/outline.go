package lessons

import (
	"math"
	"slices"
	"strings"
	"time"

	"kv/repl/command"
	"kv/repl/lessons/lessonfile"
)

// Chapter is a part of the course.
type Chapter struct {
	// Number counts from 1.
	Number int    `json:"number"`
	Title  string `json:"title"`
	// Question is what the lessons answer.
	Question  string `json:"question"`
	Lessons   []Item `json:"lessons"`
	Challenge Item   `json:"challenge"`
}

// Item is a lesson or a challenge in a Chapter.
type Item struct {
	// Name starts it, as in `learn NAME`.
	Name string `json:"name"`
	// Place is as in Progress.
	Place string `json:"place"`
	Title string `json:"title"`
	// Goal is the introduction of a lesson, or what a challenge asks for.
	Goal string `json:"goal"`
	// Minutes is an estimate from the number of words and commands.
	Minutes int `json:"minutes"`
	// Nodes is the size of the cluster at the start.
	Nodes int  `json:"nodes"`
	Done  bool `json:"done"`
}

// Outline returns the chapters of the course, and what the person of a session has done.
func Outline(s *command.State) []Chapter {
	done := s.LessonsDone.Names()
	var outline []Chapter
	for i, c := range chapters {
		out := Chapter{Number: i + 1, Title: c.title, Question: c.question, Challenge: named(c.challenge).item(done)}
		for _, name := range c.lessons {
			out.Lessons = append(out.Lessons, named(name).item(done))
		}
		outline = append(outline, out)
	}
	return outline
}

func (l *lesson) item(done []string) Item {
	goal := l.Goal
	if l.Challenge != nil {
		goal = l.Steps[0].Task
	}
	return Item{
		Name: l.Name, Place: l.place(), Title: l.Title, Goal: goal, Minutes: l.minutes(), Nodes: l.Nodes,
		Done: slices.Contains(done, l.Name),
	}
}

// The times from which the length of a lesson is estimated.
const (
	perWord    = time.Minute / 150 // to read it
	perCommand = 15 * time.Second  // to type it and look at the result, or to answer a prediction
	perIdea    = time.Minute       // to find a command of the solution of a challenge
)

// minutes estimates how long a lesson takes, rounded up.
func (l *lesson) minutes() int {
	words, commands, each := len(strings.Fields(l.Goal)), 0, perCommand
	for _, s := range l.Steps {
		words += len(strings.Fields(question(s) + " " + s.Explanation))
		commands += max(1, len(s.With(lessonfile.Act)))
	}
	if l.Challenge != nil {
		each = perIdea
	}
	return int(math.Ceil((time.Duration(words)*perWord + time.Duration(commands)*each).Minutes()))
}

// question returns the task of a step with its choices, if it has any.
func question(s lessonfile.Step) string {
	if s.Prediction == nil {
		return s.Task
	}
	return s.Task + "\n" + strings.Join(s.Prediction.Choices, "\n")
}
