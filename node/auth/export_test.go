package auth

import "kv/node/internal/loglimit"

const (
	MaxAnonymous = maxAnonymous
	MaxRefusals  = loglimit.PerSecond
)
