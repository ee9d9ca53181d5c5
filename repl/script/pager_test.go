package script

import (
	"io"
	"testing"
)

// TestColorsOnlyForLess: another pager may show the codes of colors as text.
func TestColorsOnlyForLess(t *testing.T) {
	t.Parallel()
	const bold = "\x1b[1mKeys\x1b[0m"
	for name, want := range map[string]string{"less": bold, "/usr/bin/less -S": bold, "vim -": "Keys"} {
		out, in := io.Pipe()
		go func() {
			_ = in.CloseWithError((&pager{name: name, program: &reader{in: in}}).pass(bold))
		}()
		if got, err := io.ReadAll(out); string(got) != want || err != nil {
			t.Errorf("%s gets %q, %v", name, got, err)
		}
	}
}
