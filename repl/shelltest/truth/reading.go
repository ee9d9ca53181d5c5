package truth

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

// pattern finds a kind of sentence. Its text is a regular expression without capturing groups, but with these words:
//
//	WHO    a list of nodes, such as "n1, n2 and n3"; the sentence is judged for each of them
//	NODE   one node
//	NUM    a number
//	TIME   a duration, which "about" or "at least" may precede, and "or more" may follow
type pattern struct {
	text     string
	compiled *regexp.Regexp
}

var placeholders = strings.NewReplacer(
	`\(`, `\(`,
	"(", "(?:",
	"WHO", `(?P<who>n\d(?:(?:, | and | or )n\d)*)`,
	"NODE", `(?P<node>n\d)`,
	"NUM", `(?P<num>\d+)`,
	"TIME", `(?P<time>(?:about |at least )?(?:\d+m\d+s|[\d.]+ m?s)(?: or more)?)`,
)

func compile(text string) pattern {
	return pattern{text, regexp.MustCompile("(?m)" + placeholders.Replace(text))}
}

// said has the parts of a sentence that a pattern has found.
type said struct {
	words   string
	who     string
	node    []string
	num     []int
	time    time.Duration
	atLeast bool
}

var (
	nodeName = regexp.MustCompile(`\bn\d\b`)
	spaces   = regexp.MustCompile(` +`)
)

// find returns the sentences of a text that match, once for each node of WHO.
func (p pattern) find(text string) (all []said) {
	for _, groups := range p.compiled.FindAllStringSubmatch(spaces.ReplaceAllString(text, " "), -1) {
		s, names := said{words: groups[0]}, []string{""}
		for i, kind := range p.compiled.SubexpNames() {
			switch group := groups[i]; {
			case group == "":
			case kind == "who":
				names = nodeName.FindAllString(group, -1)
			case kind == "node":
				s.node = append(s.node, group)
			case kind == "num":
				n, _ := strconv.Atoi(group) // it has only digits
				s.num = append(s.num, n)
			case kind == "time":
				s.time, _ = time.ParseDuration(bareTime.Replace(group)) // the pattern has checked the form
				s.atLeast = strings.Contains(group, "at least") || strings.Contains(group, "or more")
			}
		}
		for _, s.who = range names {
			all = append(all, s)
		}
	}
	return all
}

var bareTime = strings.NewReplacer("about", "", "at least", "", "or more", "", " ", "")

func (p pattern) isIn(text string) bool { return p.find(text) != nil }

// isBetween reports whether the time of a sentence fits a true time that lies between two bounds.
func (s said) isBetween(least, most time.Duration) bool {
	return s.time <= most && (s.atLeast || s.time >= least)
}
