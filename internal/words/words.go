// Package words puts quantities into words, so that the shell and the log of a node
// say the same. The texts are for people and may change.
package words

import (
	"fmt"
	"strings"
	"time"
)

// Duration rounds a time span to what a person needs.
func Duration(t time.Duration) string {
	switch {
	case t < 10*time.Millisecond:
		return fmt.Sprintf("%.1f ms", float64(t)/float64(time.Millisecond))
	case t < time.Second:
		return fmt.Sprintf("%d ms", t.Milliseconds())
	case t < 10*time.Second:
		return fmt.Sprintf("%.2f s", t.Seconds())
	case t < time.Minute:
		return fmt.Sprintf("%.1f s", t.Seconds())
	case t < time.Hour:
		return t.Round(time.Second).String()
	default:
		return strings.TrimSuffix(t.Round(time.Minute).String(), "0s")
	}
}

// Size writes a number of bytes with a unit.
func Size(bytes uint64) string {
	units := []string{"B", "KiB", "MiB", "GiB", "TiB"}
	n, unit := float64(bytes), 0
	for n >= 1024 && unit < len(units)-1 {
		n, unit = n/1024, unit+1
	}
	if unit == 0 || n >= 100 {
		return fmt.Sprintf("%.0f %s", n, units[unit])
	}
	return fmt.Sprintf("%.1f %s", n, units[unit])
}

// Count writes a number with its noun: Count(2, "key") is "2 keys".
func Count[N ~int | ~uint64 | ~uint32](n N, noun string) string {
	switch {
	case n == 1:
		return "1 " + noun
	case strings.HasSuffix(noun, "y") && !strings.HasSuffix(noun, "ey"): // entry, but not key
		return fmt.Sprintf("%d %sies", n, strings.TrimSuffix(noun, "y"))
	default:
		return fmt.Sprintf("%d %ss", n, noun)
	}
}

// Shorten returns a text, or its first characters and "…" if it has more than so many.
func Shorten(text string, most int) string {
	if runes := []rune(text); len(runes) > most {
		return string(runes[:most]) + "…"
	}
	return text
}

// List lists names as a sentence does: "n1, n2 and n3".
func List(names []string) string {
	if n := len(names); n > 1 {
		return strings.Join(names[:n-1], ", ") + " and " + names[n-1]
	}
	return strings.Join(names, "")
}

// Enum returns the name of an enum's value as people read it: KIND_VOTE_DENIED is "vote-denied".
// KIND_UNSPECIFIED is "".
func Enum(value fmt.Stringer) string {
	_, name, _ := strings.Cut(value.String(), "_")
	if name == "UNSPECIFIED" {
		return ""
	}
	return strings.ToLower(strings.ReplaceAll(name, "_", "-"))
}
