package fault

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"sync"
)

// Rate is a bandwidth in bits a second.
type Rate int64

// The bounds of the rate of a Throttle.
const (
	MinRate Rate = 1e3
	MaxRate Rate = 1e12
)

var (
	// rateForm has a number, a prefix, and a unit.
	rateForm = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^(\d+\.?\d*|\.\d+) ?(?i:([kmg]i?)?(bits?|bytes?|b)(?:/s|/sec|ps)?)$`)
	})
	prefixes = map[string]float64{"": 1, "k": 1e3, "m": 1e6, "g": 1e9, "ki": 1 << 10, "mi": 1 << 20, "gi": 1 << 30}
)

// ParseRate parses a rate from MinRate to MaxRate, such as 5mbit, 5Mbit/s, 5Mbps or 600KB/s. A single b is a bit,
// and B a byte.
func ParseRate(text string) (Rate, error) {
	parts := rateForm().FindStringSubmatch(text)
	if parts == nil {
		return 0, errors.New("not a rate such as 5Mbit/s or 600KB/s")
	}
	bits, _ := strconv.ParseFloat(parts[1], 64) // too many digits give +Inf
	bits *= prefixes[strings.ToLower(parts[2])]
	if unit := parts[3]; unit == "B" || strings.HasPrefix(strings.ToLower(unit), "byte") {
		bits *= 8
	}
	if bits < float64(MinRate) || bits > float64(MaxRate) {
		return 0, fmt.Errorf("not between %s and %s", MinRate, MaxRate)
	}
	return Rate(math.Round(bits)), nil
}

// String returns the rate as ParseRate reads it, such as 4.8Mbit/s.
func (r Rate) String() string {
	for _, u := range []struct {
		name string
		bits Rate
	}{{"Gbit/s", 1e9}, {"Mbit/s", 1e6}, {"kbit/s", 1e3}} {
		if r >= u.bits {
			return strconv.FormatFloat(float64(r)/float64(u.bits), 'f', -1, 64) + u.name
		}
	}
	return strconv.FormatInt(int64(r), 10) + "bit/s"
}
