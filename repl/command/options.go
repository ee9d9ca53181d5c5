package command

import (
	"errors"
	"flag"
	"fmt"
	"math/bits"
	"slices"
	"strconv"
	"strings"
	"time"

	"kv/internal/moment"
	"kv/internal/words"
)

// Value defines a flag whose value parse reads into to. The name of the value stands in backquotes
// in help, as in package flag.
func Value[V any](f *flag.FlagSet, to *V, name, help string, parse func(string) (V, error)) {
	f.Func(name, help, func(text string) (err error) {
		*to, err = parse(text)
		return err
	})
}

// OneOf defines a flag whose value is one of choices, such as "auto|always|never". Help shows them in place of its %s,
// and as the name of the value unless help has another in backquotes.
func OneOf[S ~string](f *flag.FlagSet, to *S, name, choices, help string) {
	shown := choices
	if !strings.Contains(help, "`") {
		shown = "`" + choices + "`"
	}
	f.Var(&choice{choices, func(word string) { *to = S(word) }}, name, strings.Replace(help, "%s", shown, 1))
}

// choice is the value of a flag that OneOf has defined.
type choice struct {
	choices string
	set     func(string)
}

func (*choice) String() string { return "" }

func (c *choice) Set(text string) error {
	words := strings.Split(c.choices, "|")
	if !slices.Contains(words, text) {
		return errors.New("not one of " + strings.Join(words, ", "))
	}
	c.set(text)
	return nil
}

// accepted returns what a flag takes, as an argument in Command.Args would say it.
func accepted(f *flag.Flag) string {
	value := f.Value
	if e, ok := value.(*excepted); ok {
		value = e.Value
	}
	if c, ok := value.(*choice); ok {
		return c.choices
	}
	name, _ := flag.UnquoteUsage(f)
	return name
}

// Uint parses a whole number.
func Uint[N ~uint64](text string) (N, error) {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, errors.New("not a whole number")
	}
	return N(n), nil
}

// UpTo returns a function that parses a whole number from 1 to most.
func UpTo(most int) func(text string) (int, error) { return Between(1, most) }

// Between returns a function that parses a whole number from least to most.
func Between(least, most int) func(text string) (int, error) {
	return func(text string) (int, error) {
		n, err := strconv.Atoi(text)
		if err != nil || n < least || n > most {
			return 0, fmt.Errorf("not a whole number from %d to %d", least, most)
		}
		return n, nil
	}
}

// Nonzero returns a function that parses as parse does, but rejects 0.
func Nonzero[V comparable](parse func(string) (V, error)) func(string) (V, error) {
	return func(text string) (V, error) {
		v, err := parse(text)
		if err == nil && v == *new(V) {
			err = errors.New("must not be 0")
		}
		return v, err
	}
}

// Duration parses a time span such as 30s, 1.5h or 7d that is not negative.
func Duration(text string) (time.Duration, error) {
	d, ok := moment.ParseDuration(text)
	if !ok {
		return 0, errors.New("not a duration such as 500ms, 30s or 2h")
	}
	return d, nil
}

// Size parses a number of bytes with or without a unit, as in 65536 and 8MiB.
func Size[N int | int64 | uint64](text string) (N, error) {
	number, shift := strings.ToLower(text), 0
	for i, unit := range []string{"kib", "mib", "gib", "tib"} {
		if n, ok := strings.CutSuffix(number, unit); ok {
			number, shift = n, 10*(i+1)
		}
	}
	n, err := strconv.ParseUint(number, 10, 63)
	if err != nil || bits.Len64(n)+shift > 63 {
		return 0, errors.New("not a size such as 65536, 64KiB, 8MiB or 2GiB")
	}
	return N(min(n<<shift, 1<<50)), nil // people write the largest number for "no limit", and no sum may overflow
}

// First returns the first argument, "" if there is none.
func First(args []string) string {
	if len(args) == 0 {
		return ""
	}
	return args[0]
}

// Seconds is Duration for a time span whose unit may be left out, such as a TTL: 60 is a minute.
func Seconds(text string) (time.Duration, error) {
	if d, err := Duration(text + "s"); err == nil && bareNumber.MatchString(text) {
		return d, nil
	}
	return Duration(text)
}

// Since parses the time from which a command looks at the past. It refuses a bare number, which could
// mean seconds, a Unix time or a revision.
func Since(text string) (moment.Time, error) {
	if bareNumber.MatchString(text) {
		return moment.Time{}, fmt.Errorf("a time needs a unit: write %ss for seconds, or @%[1]s for a Unix time", text)
	}
	return moment.Parse(text)
}

var bareNumber = words.Regexp(`^\d+(\.\d+)?$`)
