package line

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
	"unicode/utf16"
	"unsafe"

	"golang.org/x/sys/windows"

	"kv/repl/shelltest/testfilter"
)

// Settings of $EDITOR.
var (
	editorFromAToB  = testfilter.Line("sed", "-i", "s/a/b/")
	editorThatFails = "exit 3 & rem"
)

func editorThatSavesAndFails(t *testing.T) string {
	batch := filepath.Join(t.TempDir(), "save.bat")
	check(t, os.WriteFile(batch, []byte("@echo b>%1\r\n@exit 1\r\n"), 0o600))
	return batch
}

// The tests run in another process, which has a console without a window. This process may have no console, or that of
// a person.
func init() {
	const ownConsole = "KV_TEST_OWN_CONSOLE"
	if os.Getenv(ownConsole) != "" {
		return
	}
	cmd := exec.Command(os.Args[0], os.Args[1:]...)
	cmd.Env = append(os.Environ(), ownConsole+"=1")
	cmd.Stdout, cmd.Stderr = io.MultiWriter(os.Stdout), io.MultiWriter(os.Stderr) // pipes, even if these are a console
	cmd.SysProcAttr = &syscall.SysProcAttr{CreationFlags: windows.CREATE_NO_WINDOW}
	if err := cmd.Run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// consoleInUse is locked while a device is open, because a process has only one console.
var consoleInUse sync.Mutex

// openDevice returns the keyboard of the console. The screen is a pipe, because the console of Wine does not obey
// escape sequences.
func openDevice(t testing.TB, columns, rows int) device {
	t.Helper()
	consoleInUse.Lock()
	t.Cleanup(consoleInUse.Unlock)
	sizeOfScreen = func(any) (int, int) { return columns, rows }
	tty, err := os.OpenFile("CONIN$", os.O_RDWR, 0)
	check(t, err)
	var mode uint32 // tests press keys before the console is in raw mode, and it would handle Ctrl-C itself
	if isDumb() {
		mode = windows.ENABLE_LINE_INPUT | windows.ENABLE_PROCESSED_INPUT
	}
	handle := windows.Handle(tty.Fd())
	check(t, windows.SetConsoleMode(handle, mode))
	shown, out, err := os.Pipe()
	check(t, err)
	keys := typist{handle}
	return device{tty: tty, out: out, keys: keys, shown: &withReturns{from: shown}, close: func() {
		for isReading() { // that read would take the keys of the next test
			_, _ = io.WriteString(keys, "\n")
			time.Sleep(time.Millisecond)
		}
		check(t, errors.Join(windows.FlushConsoleInputBuffer(handle), tty.Close(), out.Close()))
	}}
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// isReading reports whether readline still has its goroutine that reads the console.
func isReading() bool {
	stacks := make([]byte, 1<<20)
	return bytes.Contains(stacks[:runtime.Stack(stacks, true)], []byte("readline.NewCancelableStdin"))
}

// typist presses keys as Windows Terminal does: each event has one character of a sequence, and no virtual key.
type typist struct{ console windows.Handle }

var writeConsoleInput = kernel32.NewProc("WriteConsoleInputW")

// Write implements io.Writer.
func (k typist) Write(p []byte) (int, error) {
	text := string(p)
	if isDumb() { // the console edits the row, and has its own keys for the end of a row and of the input
		text = strings.NewReplacer("\n", "\r", "\x04", "\x1a\r").Replace(text)
	}
	var records []inputRecord
	for _, unit := range utf16.Encode([]rune(text)) {
		record := inputRecord{kind: windows.KEY_EVENT, down: 1, repeats: 1, character: unit}
		if unit == '\r' {
			record.virtualKey = windows.VK_RETURN
		}
		records = append(records, record)
	}
	for part := range slices.Chunk(records, 2048) {
		k.awaitRoom()
		var n uint32
		ok, _, err := writeConsoleInput.Call(
			uintptr(k.console), uintptr(unsafe.Pointer(&part[0])), uintptr(len(part)), uintptr(unsafe.Pointer(&n)))
		if ok == 0 {
			return 0, err
		}
	}
	return len(p), nil
}

// awaitRoom waits while many events are unread. The console of Wine copies all of them for each read.
func (k typist) awaitRoom() {
	var unread uint32
	for windows.GetNumberOfConsoleInputEvents(k.console, &unread) == nil && unread > 16<<10 {
		time.Sleep(time.Millisecond)
	}
}

// withReturns adds \r to each \n, since a console begins a row there. It closes its file at the end.
type withReturns struct {
	from   *os.File
	unread bytes.Buffer
}

// Read implements io.Reader.
func (r *withReturns) Read(p []byte) (int, error) {
	if r.unread.Len() == 0 {
		n, err := r.from.Read(p)
		if err != nil {
			_ = r.from.Close()
			return 0, err
		}
		r.unread.Write(bytes.ReplaceAll(p[:n], []byte("\n"), []byte("\r\n")))
	}
	return r.unread.Read(p)
}
