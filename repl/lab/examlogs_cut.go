package lab

import (
	"strings"

	"kv/internal/words"
)

var (
	// assignments matches logs such as "n2=1,2" at the beginning of a text. A program's variables look the same.
	assignments = words.Regexp(`^(\w+=\S*\s*)+`)
	// logStart matches the beginning of a log, or of the rest of one.
	logStart = words.Regexp(`^[\s|"'“‘•\[(<⟨]*(` +
		`\d+([^\pL\d]|$)` + // a term
		`|((?i:server|node|peer|follower) \w+|\pL[\pL\pN_]*)` + // a name, as in "S2:" or "Node B (down):",
		`\s*(\([^)]*\)\s*)?[=:]\s*([^\s\\/]|$)` + // but not as in C:\bin
		`|(` + numberedName + `|\pL\)|\p{Lu}\s)[\s|\[(<>→-]*\d)`) // "P2 1", "(b) 1" or "B 1"
)

// CheckCutLogs returns an error if the text after a separator of the shell, such as `;` or `|`, belongs to the logs
// before that separator. The shell would otherwise start a cluster on only a part of the logs.
func CheckCutLogs(rest string) error {
	rest = strings.TrimLeft(rest, "| \t")
	program := assignments.ReplaceAllString(rest, "")
	lacksProgram := program != rest && (program == "" || program[0] == '-' || program[0] == '|' || program[0] == '>')
	if !lacksProgram && !logStart.MatchString(program) {
		return nil
	}
	return badLogs("put only spaces between logs: a `;`, a `|` or a new line ends the command before %s",
		quoteShort(rest))
}
