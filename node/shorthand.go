package node

import (
	"cmp"
	"context"
	"time"

	"kv/node/internal/admin"
	"kv/node/internal/wait"
)

// Short names for memory.go.

func firstOf[T comparable](values ...T) T { return cmp.Or(values...) }

func size(n int64) string { return admin.Size(n) }

func sleep(ctx context.Context, d time.Duration) bool { return wait.Sleep(ctx, d) }
