package line

import (
	"os"
	"testing"
)

func TestMain(m *testing.M) {
	os.Setenv("TERM", "xterm") // an editor that runs the tests may have set it to dumb
	m.Run()
}
