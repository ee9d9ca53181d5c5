package textfile

import (
	"crypto/rand"
	"os"
	"testing"

	"golang.org/x/sys/windows"
)

// serveOnce creates a named pipe that gives contents to its first reader, and is gone after that.
func serveOnce(t *testing.T, contents string) (name string) {
	name = `\\.\pipe\kv-test-` + rand.Text()
	handle, err := windows.CreateNamedPipe(windows.StringToUTF16Ptr(name),
		windows.PIPE_ACCESS_OUTBOUND, windows.PIPE_TYPE_BYTE, 1, 4096, 4096, 0, nil)
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		windows.ConnectNamedPipe(handle, nil) // it fails if the reader is there already
		pipe := os.NewFile(uintptr(handle), name)
		defer pipe.Close()
		pipe.WriteString(contents)
		pipe.Sync() // until the reader has all
	}()
	return name
}

func TestPipeOfWindowsIsReadOnce(t *testing.T) {
	name := serveOnce(t, "key")
	if err := HoldPipes(t.Context(), name); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if got, err := ReadFile(name); string(got) != "key" {
			t.Errorf("the pipe gave %q, %v; want the key", got, err)
		}
	}
}
