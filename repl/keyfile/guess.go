package keyfile

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"kv/internal/words"
)

// Lines such as a=1 may be .env, .properties or TOML, and lines such as a: 1 may be YAML or .properties. If only the
// content tells the format, a line that another likely format reads differently is an error.

var (
	// javaEscape matches what Java writes in .properties, and hardly anyone in .env.
	javaEscape = words.Regexp(`\\([:=]|u[[:xdigit:]]{4})`)
	// plainValue matches what is the same in .env, INI and HCL: a word, or a string without escapes and expansions.
	plainValue = words.Regexp(`^([\w.,:@/+-]*|"[^"\\$%]*")$`)
	// tomlValue matches an array, an inline table, a string of several lines, or one with an escape that .env lacks.
	tomlValue = words.Regexp(`^(\[|\{ *[\w.-]+ *=|"""|'''|".*\\[uUbf])`)
)

// rivalsOfEnv returns the likely formats in which an assignment has another key or value than in .env. A name in
// capitals is a sign of .env.
func rivalsOfEnv(name, value string) []Format {
	text := strings.TrimSpace(value)
	isQuoted := strings.HasPrefix(text, `'`) || strings.HasPrefix(text, `"`)
	hasBackslash, isDotted := strings.Contains(text, `\`), strings.Contains(name, ".")
	switch {
	case !isQuoted && hasBackslash && javaEscape.MatchString(text):
		return []Format{Properties}
	case !isDotted && name == strings.ToUpper(name):
		return nil
	case tomlValue.MatchString(text), isQuoted && isDotted:
		return []Format{TOML, Properties}
	case !isQuoted && (hasBackslash || withoutComment(value) != value):
		return []Format{Properties}
	}
	return nil
}

// checkGuessOfYAML returns an error for a comment after the value of a dotted name, if the file has no nesting.
func checkGuessOfYAML(root *yaml.Node) error {
	if slices.ContainsFunc(root.Content, func(n *yaml.Node) bool { return n.Kind != yaml.ScalarNode }) {
		return nil
	}
	for pair := range slices.Chunk(root.Content, 2) {
		key, value := pair[0], pair[1]
		if strings.Contains(key.Value, ".") && value.Style == 0 && value.LineComment != "" {
			return errGuess(key.Line, YAML, Properties)
		}
	}
	return nil
}

// errGuess returns the error for a line that formats read differently.
func errGuess(line int, guessed Format, rivals ...Format) error {
	var choices []string
	for _, format := range append(rivals, guessed) {
		choices = append(choices, "-format "+string(format))
	}
	flags := strings.Join(choices, " or ")
	return askFor(errorAt(line, "the meaning of this line depends on the file's format; give %s", flags), choices...)
}
