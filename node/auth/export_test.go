package auth

const (
	MaxAnonymous = maxAnonymous
	MaxRefusals  = maxRefusals
)
