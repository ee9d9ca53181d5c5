package command

import (
	"slices"
	"strings"
)

// This file parses the declaration of a command's arguments, such as "KEY [VALUE]"; Command.Args has
// the grammar. What the shell does with arguments, and what its usage shows, follows from the result.

// The types of arguments that the shell knows. Any other name stands for text.
const (
	CommandParam = "COMMAND"
	Dir          = "DIR"
	Directory    = "DIRECTORY" // a data directory
	File         = "FILE"
	From         = "FROM" // a key or a prefix, as is To
	Key          = "KEY"
	Member       = "MEMBER"
	Node         = "NODE"
	Pattern      = "PATTERN"
	Prefix       = "PREFIX"
	To           = "TO"
)

const (
	bar      = "|"
	ellipsis = "…"
)

// Signature is the parameters of a command, in their order.
type Signature []Param

// Param is one parameter.
type Param struct {
	// Name is a type, another name, or several of these and keywords with bars between them.
	Name string
	// Optional: it may be left out, and with it all that follow.
	Optional bool
	// Repeated: it takes all remaining words.
	Repeated bool

	word string // as it was declared
}

// ParseSignature reads a signature. Each text is one.
func ParseSignature(text string) Signature {
	var s Signature
	for word := range strings.FieldsSeq(text) {
		s = append(s, Param{
			Name:     strings.Trim(word, "[]"+ellipsis),
			Optional: strings.HasPrefix(word, "["),
			Repeated: strings.Contains(word, ellipsis),
			word:     word,
		})
	}
	return s
}

// Words returns the parameters as the usage shows them.
func (s Signature) Words() []string {
	words := make([]string, len(s))
	for i, p := range s {
		words[i] = p.word
	}
	return words
}

// Counted returns the parameters without the bars between them.
func (s Signature) Counted() Signature { return slices.DeleteFunc(slices.Clone(s), Param.isBar) }

// hasBar reports whether a bar stands between arguments.
func (s Signature) hasBar() bool { return slices.ContainsFunc(s, Param.isBar) }

func (p Param) isBar() bool { return p.word == bar }

// repeats reports whether there is no limit to the number of arguments.
func (s Signature) repeats() bool {
	return slices.ContainsFunc(s, func(p Param) bool { return p.Repeated })
}

// Wraps reports whether the line may end with another command.
func (s Signature) Wraps() bool {
	if len(s) == 0 {
		return false
	}
	last := s[len(s)-1]
	return last.Repeated && strings.HasSuffix(last.Name, CommandParam) // also after a keyword, as in VALUE|=COMMAND…
}

// beginsCommand reports whether the argument is the first word of a command, which further arguments continue.
func (p Param) beginsCommand() bool { return p.Name == CommandParam && !strings.HasSuffix(p.word, "]") }

// Choices returns the keywords in a name such as RATE|stop, which are typed as they are.
func Choices(name string) []string {
	if !strings.Contains(name, bar) {
		return nil
	}
	return slices.DeleteFunc(strings.Split(name, bar), func(word string) bool { return word != strings.ToLower(word) })
}
