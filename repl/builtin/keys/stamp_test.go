//go:build slow

package keys

import (
	"testing"
	"time"
)

func TestAgeOfAVersion(t *testing.T) {
	t.Parallel()
	for age, want := range map[time.Duration]string{
		150 * time.Second: "2 min ago", 2 * time.Hour: "", -time.Hour: "",
	} {
		s := stamp{At: time.Now().Add(-age)}
		if want == "" {
			want = s.exact()
		}
		if got := s.age(); got != want {
			t.Errorf("%v ago is %q, want %q", age, got, want)
		}
	}
}
