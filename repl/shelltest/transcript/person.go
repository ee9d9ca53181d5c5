package transcript

import "kv/repl/command"

// Person is a command.Person whose part a test plays. Where a field is not set, it acts as command.Nobody.
type Person struct {
	command.Nobody
	// Hears gets what is printed above the prompt.
	Hears    func(text string)
	Confirms func(question string) bool
	Edits    func(text []byte) ([]byte, error)
}

// PersonIn returns the Person of an environment for the test to change. Copies of env keep the Person that they have.
func PersonIn(env *command.Env) *Person {
	p := new(Person)
	if former, ok := env.Person.(*Person); ok {
		*p = *former
	}
	env.Person = p
	return p
}

func (p *Person) Confirm(question string) bool               { return p.Confirms == nil || p.Confirms(question) }
func (p *Person) Offer(question string) bool                 { return p.Confirm(question) }
func (p *Person) HasEditor() bool                            { return p.Edits != nil }
func (p *Person) Edit(_ string, text []byte) ([]byte, error) { return p.Edits(text) }

func (p *Person) Above(text string) {
	if p.Hears != nil {
		p.Hears(text)
	}
}
