package truth

import (
	"regexp"
	"slices"
	"strings"
	"time"
)

// This file is the second judge, as far as it reads single statements. look.go compares statements and finds silences.

// aboutThePast matches the rows of `why` that are events, or that quote the error of a write.
var aboutThePast = regexp.MustCompile("(?m)^(\\d\\d:\\d\\d:\\d\\d|`.*` failed at ).*$")

// judge raises an alarm for each claim of a statement that has not been true at any recent moment. It calls matched for
// each pattern that it has found.
func judge(st statement, truth timeline, log *transcript, matched func(pattern)) {
	check := func(name string, patterns []pattern, text string, holds func(said) bool) {
		for _, p := range patterns {
			for _, s := range p.find(text) {
				matched(p)
				if !holds(s) {
					log.alarm(st.at, name, "%s: %q is false", st.source, strings.TrimSpace(s.words))
				}
			}
		}
	}
	present := aboutThePast.ReplaceAllString(st.text, "")
	for _, c := range claims {
		check(c.name, c.patterns, present, func(s said) bool {
			recent := truth.between(st.asked.Add(-c.age), st.at)
			s.atLeast = s.atLeast || (s.time > 0 && recent.changesSpeed())
			for _, m := range slices.Backward(recent) {
				if m.hasReading(func(reading moment) bool { return c.holds(reading, s) }) {
					return true
				}
			}
			return false
		})
	}
	past := truth.between(time.Time{}, st.at)
	past = past.between(past.last().founded, st.at)[1:]
	for _, c := range memories {
		check(c.name, c.patterns, st.text, func(s said) bool {
			for end := len(past); end > 0 && st.asked.Sub(past[end-1].at) <= noticing; end-- {
				if c.holds(past[:end], s) {
					return true
				}
			}
			return false
		})
	}
}

// allPatterns returns the patterns of all claims and memories.
func allPatterns() (all []pattern) {
	for _, c := range claims {
		all = append(all, c.patterns...)
	}
	for _, c := range memories {
		all = append(all, c.patterns...)
	}
	return all
}
