package auth

import (
	"kv/node/internal/service/loglimit"
	kvv1 "kv/proto/kv/v1"
)

const (
	MaxAnonymous = maxAnonymous
	MaxRefusals  = loglimit.PerSecond
)

// CallerFor returns the caller of a user's request, for checks of grants.
func CallerFor(user *kvv1.User) *Caller { return &Caller{user: user} }
