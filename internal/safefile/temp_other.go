//go:build !unix && !windows

package safefile

import "os"

func hold(*os.File) (*os.File, error) { return nil, nil }

func removeUnlessHeld(string) {}
