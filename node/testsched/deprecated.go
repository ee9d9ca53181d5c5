package testsched

// Parallel calls Spread, and ignores its argument.
//
// Deprecated: Use Spread. The flag -parallel of go test says how many tests run at a time.
func Parallel(int) { Spread() }
