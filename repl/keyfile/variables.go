package keyfile

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"

	"kv/client/backup"
	"kv/internal/textfile"
	"kv/internal/words"
)

// This file writes keys as variables: .env for shells, Node.js, Docker Compose and python-dotenv, and sh for shells
// alone. A key is refused if one of these readers would get another value, or run it. Only .env takes a name that a
// shell keeps for itself, because its other readers need such names.

var (
	variableName = words.Regexp(`^[A-Za-z_][A-Za-z0-9_]*$`)
	// codeVariable matches the names whose value bash or zsh may run or load, whatever the quotes.
	codeVariable = words.Regexp(`^(BASH\w*|ZSH_\w+|zsh_\w+|R?PS\d|[RS]?PROMPT\d?|PROMPT_COMMAND|prompt|` +
		`MAILPATH|mailpath|MODULE_PATH|module_path|fpath|(READ)?NULLCMD|commands|(dis_)?([gs]?aliases|functions))$`)
	// shellVariable matches the other names to which bash or zsh gives a meaning of its own. The shell refuses or
	// changes the value. For example, zsh makes path its PATH.
	shellVariable = words.Regexp(`^(_|E?[UG]ID|GROUPS|USERNAME|PPID|S?RANDOM|LINENO|HISTCMD|HISTCHARS|SHELLOPTS|` +
		`EPOCH(SECONDS|REALTIME)|ARGC|DIRSTACK|PIPESTATUS|FUNCNAME|KEYBOARD_HACK|TTYIDLE|` +
		`(cd|man)?path|fignore|psvar|argv|(pipe)?status|signals|watch|histchars|history(words)?|dirstack|options|` +
		`parameters|modules|keymaps|widgets|term(cap|info)|(named|user|job)dirs|usergroups|job(states|texts)|` +
		`func(stack|(file|source)?trace)|(dis_)?(builtins|functions_source|patchars|reswords))$`)
	// integerVariables are evaluated as arithmetic, which can run commands. A plain number is safe.
	integerVariables = strings.Fields(`COLUMNS ERRNO FUNCNEST HISTSIZE KEYTIMEOUT LINES LISTMAX LOGCHECK MAILCHECK
		OPTIND SAVEHIST SECONDS SHLVL TRY_BLOCK_ERROR TRY_BLOCK_INTERRUPT ZLE_RPROMPT_INDENT
		BAUD DIRSTACKSIZE PERIOD REPORTMEMORY REPORTTIME TMOUT
		UID EUID GID EGID PPID RANDOM SRANDOM LINENO HISTCMD EPOCHSECONDS ARGC TTYIDLE`)
	// loadsCode matches the options with which Node.js runs a module.
	loadsCode = words.Regexp(`(^|[\s"])(-r|--require|--import|--(experimental.)?loader)\b`)
)

func refuseShell(r backup.Record) string {
	if shellVariable.MatchString(r.Key) {
		return "bash or zsh has a variable of its own with this name"
	}
	return refuseVariable(r)
}

// refuseVariable refuses what is no variable, and what a shell would run. It allows a name such as UID, which Docker
// Compose needs.
func refuseVariable(r backup.Record) string {
	switch {
	case !variableName.MatchString(r.Key):
		return "the name of a variable has only letters, digits and _, and does not begin with a digit"
	case codeVariable.MatchString(r.Key):
		return "bash or zsh may run the value of a variable with this name"
	case slices.Contains(integerVariables, r.Key) && !smallInteger.Match(r.Value):
		return "a shell would evaluate its value"
	case bytes.ContainsAny(r.Value, "\x00\r"), bytes.Contains(r.Value, []byte("\n"+textfile.ByteOrderMark)):
		return "its value has a zero byte, a carriage return or a byte order mark"
	}
	return refuseBinary(r)
}

// refuseEnv refuses what has no form that all readers take as it is. In single quotes, python-dotenv expands ${x} and
// unescapes \\, and it and Docker Compose take \' for an apostrophe. A value with an apostrophe needs double quotes, in
// which no escape has the same meaning in a shell and in Node.js.
func refuseEnv(r backup.Record) string {
	switch value, why := string(r.Value), refuseVariable(r); {
	case why != "":
		return why
	case strings.Contains(value, `'`) && strings.ContainsAny(value, "\"$`\\"):
		return "Node.js would misread a value with both ' and one of \" $ \\ `"
	case strings.HasSuffix(value, `\`):
		return `Docker Compose and python-dotenv would misread a value that ends with \`
	case strings.Contains(value, `\\`), strings.Contains(value, "${"):
		return `python-dotenv would misread a value with \\ or ${`
	case r.Key == "NODE_OPTIONS" && loadsCode.MatchString(value):
		return "Node.js would run the module that its value names"
	}
	return ""
}

func writeEnv(w io.Writer, records Records) error {
	return writeEach(w, records, func(b []byte, r backup.Record) []byte {
		if bytes.ContainsRune(r.Value, '\'') {
			return fmt.Appendf(b, "%s=\"%s\"\n", r.Key, r.Value)
		}
		return fmt.Appendf(b, "%s='%s'\n", r.Key, r.Value)
	})
}

func writeShell(w io.Writer, records Records) error {
	return writeEach(w, records, func(b []byte, r backup.Record) []byte {
		return fmt.Appendf(b, "export %s='%s'\n", r.Key, bytes.ReplaceAll(r.Value, []byte(`'`), []byte(`'\''`)))
	})
}
