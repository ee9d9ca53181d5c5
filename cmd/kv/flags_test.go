package main

import (
	"testing"

	"kv/repl/command"
)

func TestSize(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]int64{
		"0": 0, "65536": 65536, "64KiB": 64 << 10, "8mib": 8 << 20, "2GiB": 2 << 30, "1023TiB": 1023 << 40,
		"9223372036854775807": 1 << 50,
	} {
		if got, err := command.Size[int64](text); err != nil || got != want {
			t.Errorf("%s is %d, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "KiB", "-1", "1.5MiB", "1TB", "8388608TiB", "9223372036854775808", "1KiBKiB"} {
		if got, err := command.Size[int64](text); err == nil {
			t.Errorf("%q is %d", text, got)
		}
	}
}

func TestMetricsAddress(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		":9100": "127.0.0.1:9100", "0.0.0.0:9100": "0.0.0.0:9100", "[::1]:9100": "[::1]:9100",
		"9100": "", "localhost": "", ":0": "", ":http": "", "": "",
	} {
		if got, err := metricsAddress(text); got != want || (err == nil) != (want != "") {
			t.Errorf("%q is %q, %v; want %q", text, got, err, want)
		}
	}
}
