package print

import (
	"io/fs"
	"os"
	"runtime"
)

// receipt is an answer which says that data was written to a file. Destination returns the name of that file.
type receipt interface{ Destination() string }

// wouldFollowData reports whether an answer would reach the same pipe or socket as the data that it reports, as in
// `kv backup /dev/stdout | gzip`. The reader would take the answer for the end of the data.
func (p *Printer) wouldFollowData(answer any) bool {
	r, isReceipt := answer.(receipt)
	out, isFile := p.Out.(*os.File)
	if !isReceipt || !isFile || runtime.GOOS == "windows" { // there, os.SameFile takes all pipes for one
		return false
	}
	output, err := out.Stat()
	if err != nil || output.Mode()&(fs.ModeNamedPipe|fs.ModeSocket) == 0 {
		return false
	}
	written, err := os.Stat(r.Destination())
	if err != nil {
		return false
	}
	if os.SameFile(written, output) {
		return true
	}
	// On macOS, an open pipe and its name, such as /dev/stdout, have different devices. So compare the two names, too.
	outputByName, err := os.Stat(out.Name())
	return err == nil && os.SameFile(written, outputByName)
}
