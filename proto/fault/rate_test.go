package fault_test

import (
	"strings"
	"testing"

	"kv/proto/fault"
)

func TestParseRate(t *testing.T) {
	t.Parallel()
	for want, texts := range map[string][]string{
		"5Mbit/s":     {"5mbit", "5Mbit/s", "5 Mbit/s", "5MBit/s", "5mbps", "5Mb/s", "5000kbit", "5000000bps", "625kB/s", ".625MBps"},
		"4.8Mbit/s":   {"600KB/s", "600KB", "600kbytes/sec"},
		"8.192kbit/s": {"1KiB/s"},
		"1000Gbit/s":  {"1000gbit"},
	} {
		for _, text := range texts {
			if got, err := fault.ParseRate(text); err != nil || got.String() != want {
				t.Errorf("%q is %v, %v; want %s", text, got, err, want)
			}
		}
	}
	for _, text := range []string{"", "5", "5M", "mbit", "-5mbit", "0mbit", "999bit", "1001gbit", "5mbit/h", "NaNbit", "5ms", strings.Repeat("9", 400) + "bit"} {
		if got, err := fault.ParseRate(text); err == nil {
			t.Errorf("%q is %v", text, got)
		}
	}
}

// A rate is written so that it reads back the same.
func FuzzParseRate(f *testing.F) {
	f.Add("5mbit")
	f.Add("123.4567KiB/s")
	f.Fuzz(func(t *testing.T, text string) {
		rate, err := fault.ParseRate(text)
		if err != nil {
			return
		}
		if back, err := fault.ParseRate(rate.String()); err != nil || back != rate {
			t.Errorf("%q is %d, written %s, and read back as %d, %v", text, rate, rate, back, err)
		}
	})
}
