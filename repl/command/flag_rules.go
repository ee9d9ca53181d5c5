package command

import (
	"flag"
	"strconv"
)

// Exception lifts a rule of Parse for one flag. By default, Parse refuses an empty value, which often comes from a
// variable that is not set. It also refuses two different values, because one of them would be ignored.
type Exception uint8

const (
	// Repeated lets a flag have several values. Its Set is called with each of them.
	Repeated Exception = 1 << iota
	// Empty lets a flag have an empty value. Its help or its command's says what that means.
	Empty
)

// Allow makes exceptions, such as Repeated|Empty, for flags that f already has.
func Allow(f *flag.FlagSet, exceptions Exception, names ...string) {
	for _, name := range names {
		known := f.Lookup(name)
		if e, ok := known.Value.(*excepted); ok {
			e.exceptions |= exceptions
		} else {
			known.Value = &excepted{known.Value, exceptions, IsSwitch(known)}
		}
	}
}

// Allows reports whether a flag has an exception.
func Allows(f *flag.Flag, exception Exception) bool {
	e, ok := f.Value.(*excepted)
	return ok && e.exceptions&exception != 0
}

// excepted is the value of a flag that has exceptions.
type excepted struct {
	flag.Value
	exceptions Exception
	isSwitch   bool
}

// IsBoolFlag tells package flag whether the flag takes no value.
func (e *excepted) IsBoolFlag() bool { return e.isSwitch }

// checkValue refuses a value that would be ignored, or that would replace one of those already written.
func checkValue(known *flag.Flag, value string, written map[string]string) error {
	earlier, isRepeated := written[known.Name]
	switch {
	case value == "" && !Allows(known, Empty):
		const text = "the value of -%s is empty; if it comes from a variable, set that variable, " +
			"and otherwise leave the flag out"
		return Misuse(text, known.Name)
	case known.Name == "o", known.Name == "timeout":
		return nil // they choose no data and no cluster, so the last value wins, and a line can override an alias
	case !isRepeated || Allows(known, Repeated) || sameValue(known, earlier, value):
		return nil
	}
	return Misuse("-%s is given twice, with different values; give it once", known.Name) // a value may be secret
}

func sameValue(known *flag.Flag, a, b string) bool {
	aOn, aErr := strconv.ParseBool(a)
	bOn, bErr := strconv.ParseBool(b)
	return a == b || (IsSwitch(known) && aErr == nil && bErr == nil && aOn == bOn)
}
