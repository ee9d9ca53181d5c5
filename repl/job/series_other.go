//go:build !unix

package job

// Series has nothing to share on a system without helpers.
type Series struct{}

// Close does nothing.
func (*Series) Close() {}
