package words

import (
	"regexp"
	"sync"
)

// LazyRegexp is a regular expression that is compiled at its first use. To compile all of kv's at the start would take
// longer than a `kv get` needs for everything else. Call it for a method of regexp.Regexp that it lacks.
type LazyRegexp func() *regexp.Regexp

// Regexp takes the place of regexp.MustCompile for a variable of a package.
func Regexp(pattern string) LazyRegexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}

// The methods are those of regexp.Regexp.

func (r LazyRegexp) MatchString(s string) bool              { return r().MatchString(s) }
func (r LazyRegexp) Match(b []byte) bool                    { return r().Match(b) }
func (r LazyRegexp) FindString(s string) string             { return r().FindString(s) }
func (r LazyRegexp) FindStringSubmatch(s string) []string   { return r().FindStringSubmatch(s) }
func (r LazyRegexp) FindAllString(s string, n int) []string { return r().FindAllString(s, n) }
func (r LazyRegexp) ReplaceAllString(s, with string) string { return r().ReplaceAllString(s, with) }
