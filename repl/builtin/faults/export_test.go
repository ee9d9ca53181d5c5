//go:build slow

package faults

import "time"

func init() { electWait = time.Second }
