package line

import (
	"bufio"
	"bytes"
	"time"
	"unicode"
	"unicode/utf8"

	"kv/internal/words"
)

const (
	// burstGap is the longest pause within a burst. A slow connection can split even the three bytes of an arrow key.
	burstGap = 250 * time.Millisecond
	// longBurst is more bytes than anybody types at once. A terminal hands over a long paste in larger pieces.
	longBurst = 1000
	// maxBurst bounds a paste, which the editor copies and draws again with each later key.
	maxBurst = 4 << 20
)

var (
	// rowsOfText matches a row of text, and the beginning of another one. Empty rows before them do not count: an Enter
	// with one row behind it may have been typed over a slow connection.
	rowsOfText = words.Regexp(`^[\r\n]*[\t\P{Cc}]+[\r\n]+[\t\P{Cc}]`)
	// partOfKey matches the beginning of an escape sequence. If nothing follows a single ESC, it is the Esc key.
	partOfKey = words.Regexp(`^\x1b(O|\[\[?[0-9;?]*)?$`)
)

// bursts divides what a terminal sends into the parts that belong together: a key, keys that were typed ahead,
// or a paste.
type bursts struct {
	in *bufio.Reader
	// awaitsWord reports whether the typed line ends where a word is expected.
	awaitsWord func(lastText string) bool
	// warn tells the person that input was left out.
	warn func(text string)

	midRow   bool      // the last burst had no Enter
	lastText string    // the last burst if it had only text, or else ""
	peeked   chan bool // gets a value when in may be used again; nil if it is not in use
}

// next returns the next burst, or "" in place of one that is too long.
//
// Without bracketed paste, a terminal sends a paste as keys, and its first Enter would run the line. Nobody types
// several rows at once, so next puts the brackets around rows that come where a typed line awaits a word.
func (b *bursts) next() (string, error) {
	var sent []byte
	var bracketed, unbracketed, refused bool
	for {
		r, err := b.readRune()
		if err != nil {
			return "", err
		}
		sent = utf8.AppendRune(sent, r)
		ended := bytes.HasSuffix(sent, []byte(pasteDone))
		bracketed = (bracketed && !ended) || bytes.HasSuffix(sent, []byte(pasteBegin))
		if len(sent) > maxBurst+len(pasteBegin+pasteDone) {
			if !refused {
				b.warn("The paste was left out, because it is larger than 4 MiB. Use `put KEY -file FILE`.")
			}
			// The rest is only read to find its end.
			sent, refused = append(sent[:0], sent[len(sent)-len(pasteDone):]...), true
		}
		if bracketed || b.in.Buffered() > 0 || r == ctrlX {
			continue
		}
		// After an Enter, a command may read the terminal. So nothing waits for more input then, unless it is a paste.
		long := (len(sent) >= longBurst && r != '\r' && r != '\n') || refused
		unbracketed = unbracketed || (!long && b.isPaste(sent))
		mayGoOn := !ended && (long || unbracketed || endsInKey(sent))
		if !mayGoOn || !b.comesSoon() {
			break
		}
	}
	unbracketed = unbracketed || b.isPaste(sent)
	b.lastText = ""
	switch {
	case refused:
		return "", nil
	case unbracketed:
		return pasteBegin + string(sent) + pasteDone, nil
	}
	b.midRow = !bytes.ContainsAny(sent, "\r\n")
	if !bytes.ContainsFunc(sent, unicode.IsControl) {
		b.lastText = string(sent)
	}
	return string(sent), nil
}

// isPaste reports whether keys are a paste that is not bracketed.
func (b *bursts) isPaste(sent []byte) bool {
	return b.midRow && rowsOfText.Match(sent) && b.awaitsWord(b.lastText)
}

// endsInKey reports whether the last key may still lack some of its bytes.
func endsInKey(sent []byte) bool {
	return partOfKey.Match(sent[max(0, bytes.LastIndexByte(sent, '\x1b')):])
}

func (b *bursts) readRune() (rune, error) {
	if b.peeked != nil {
		<-b.peeked
		b.peeked = nil
	}
	r, _, err := b.in.ReadRune()
	return r, err
}

// comesSoon reports whether more input comes within burstGap. If none does, the next readRune takes over the wait.
func (b *bursts) comesSoon() bool {
	peeked := make(chan bool, 1)
	go func() {
		_, err := b.in.Peek(1) // the next read meets the same error
		peeked <- err == nil
	}()
	select {
	case more := <-peeked:
		return more
	case <-time.After(burstGap):
		b.peeked = peeked
		return false
	}
}
