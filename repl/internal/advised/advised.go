// Package advised lets a command that knows the cause of an error replace the advice for the error's reason.
package advised

// Error returns err with the advice that print.Describe shall give.
func Error(err error, advice string) error { return withAdvice{err, advice} }

type withAdvice struct {
	error
	advice string
}

func (w withAdvice) Unwrap() error { return w.error }

func (w withAdvice) Advice() string { return w.advice }
