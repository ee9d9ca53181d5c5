package auth

import "kv/node/internal/service/loglimit"

const (
	MaxAnonymous = maxAnonymous
	MaxRefusals  = loglimit.PerSecond
)
