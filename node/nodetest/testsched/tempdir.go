package testsched

import (
	"os"
	"strings"
	"testing"
)

// Many tests put the path of a temporary file into a line for a shell, or expect it in a message without quotes. So
// they use the system's temporary directory if the developer's has a space or a quote in its name.
func init() {
	for _, variable := range []string{"TMPDIR", "GOTMPDIR"} {
		if testing.Testing() && strings.ContainsAny(os.Getenv(variable), ` '"`) {
			os.Unsetenv(variable)
		}
	}
}
