//go:build slow

package auth

import (
	"kv/node/bounds"
	kvv1 "kv/proto/kv/v1"
)

const (
	MaxAnonymous = maxAnonymous
	MaxRefusals  = bounds.WarningsPerSecond
)

// CallerFor returns the caller of a user's request, for checks of grants.
func CallerFor(user *kvv1.User) *Caller { return &Caller{user: user} }
