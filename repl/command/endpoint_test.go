package command

import (
	"testing"
	"time"
)

var addresses = map[string]string{
	"localhost:8081": "localhost:8081", "http://localhost:8081": "localhost:8081", "https://db.test:8081/": "db.test:8081",
	":8081": "localhost:8081", "8081": "localhost:8081", "localhost": "localhost:8080", "http://10.0.0.1": "10.0.0.1:8080",
	"::1": "[::1]:8080", "[::1]": "[::1]:8080", "http://[::1]:8081": "[::1]:8081",
	"": "", "a:b:c": "a:b:c", "http://localhost:8081/v1/kv": "http://localhost:8081/v1/kv", "unix:///run/kv": "unix:///run/kv",
}

func TestAddress(t *testing.T) {
	t.Parallel()
	for text, want := range addresses {
		if got := Address(text); got != want {
			t.Errorf("%q is %q, want %q", text, got, want)
		}
	}
}

// FuzzAddress: a complete address stays as it is.
func FuzzAddress(f *testing.F) {
	for text := range addresses {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if once := Address(text); Address(once) != once {
			t.Errorf("%q is %q, and then %q", text, once, Address(once))
		}
	})
}

func TestSeconds(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]time.Duration{"60": time.Minute, "1.5": 1500 * time.Millisecond, "5m": 5 * time.Minute, "5ms": 5 * time.Millisecond} {
		if got, err := Seconds(text); got != want || err != nil {
			t.Errorf("%q is %s (%v), want %s", text, got, err, want)
		}
	}
	for _, text := range []string{"", "-1", "1m5", "99999999999999999999"} {
		if got, err := Seconds(text); err == nil {
			t.Errorf("%q is %s", text, got)
		}
	}
}
