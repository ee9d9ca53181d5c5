package line

import "testing"

func TestFileName(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, text, want string }{
		{"app/config.yaml", "{}", "value.yaml"}, {"app/.env", "", "value.env"}, {"app.d/config", "{}", "value.json"},
		{"10.0.0.1", "{}", "value.json"}, {"a.$(x)", "", "value"}, {"a.gz", "\x1f\x8b", "value"},
	} {
		if got := fileName(c.name, []byte(c.text)); got != c.want {
			t.Errorf("%q: got %q", c, got)
		}
	}
}

// TestSavingChangesNothing: an editor saves a text that was not changed.
func TestSavingChangesNothing(t *testing.T) {
	t.Parallel()
	for original, saved := range map[string]string{
		"": "\n", "a": "a\n", "a\n": "a\n", "a\r\nb": "a\r\nb\r\n", "a\r\n": "a\r\n", "a\r": "a\r\n",
		"b": "\ufeffb\r\n", "\ufeffb": "\ufeffb\n",
	} {
		if got := withoutAdditions([]byte(saved), []byte(original)); string(got) != original {
			t.Errorf("%q is saved as %q, and becomes %q", original, saved, got)
		}
	}
}
