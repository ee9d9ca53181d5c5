//go:build slow

package lessons

import (
	"os"
	"testing"
)

func TestMain(m *testing.M) {
	os.Setenv("TERM", "xterm") // a dumb terminal prints the waiting line only once, which a wanderer takes for silence
	os.Exit(m.Run())
}
