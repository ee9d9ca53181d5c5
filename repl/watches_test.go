//go:build slow && !js

package repl

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"kv/repl/background"
	"kv/repl/command"
	"kv/repl/print"
)

const floodChanges = 5000

// flood runs a command that starts a watch with many old changes. It returns at the next prompt, when the watch can
// make no progress. written counts the changes that the watch has handed over.
func flood(t *testing.T) (feed *watchFeed, shown *screen, written *atomic.Int64) {
	env := &command.Env{State: new(command.State)}
	shown, written = new(screen), new(atomic.Int64)
	feed = showWatches(&env.State.Watches, func(text string) { fmt.Fprint(shown, text) }, func() {})
	t.Cleanup(feed.close)
	changes := print.Live[string](func(yield func(string, error) bool) {
		for written.Load() < floodChanges && yield("put", nil) {
			written.Add(1)
		}
		if written.Load() == floodChanges {
			yield("", command.NotFound("no more changes"))
		}
	})
	resume := feed.pause()
	answer := background.Answer{Name: "watch", Changes: changes, Stop: func() {}}
	err := env.State.Watches.Start(answer, print.Printer{Format: print.Plain})
	if err != nil {
		t.Fatal(err)
	}
	synctest.Wait()
	resume()
	synctest.Wait()
	return feed, shown, written
}

func TestIdlePromptShowsEveryChange(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, shown, _ := flood(t)
		time.Sleep(time.Second)
		got := strings.Count(shown.String(), "put")
		if got != floodChanges {
			t.Errorf("%d of %d changes are shown", got, floodChanges)
		}
	})
}

func TestWaitingWatchIsReleased(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { // by a command
		feed, shown, written := flood(t)
		resume := feed.pause()
		synctest.Wait()
		if written.Load() != floodChanges {
			t.Errorf("the watch still waits after %d changes", written.Load())
		}
		resume()
		if !strings.Contains(shown.String(), "came too fast") {
			t.Error("the dropped changes are not counted")
		}
	})
	synctest.Test(t, func(t *testing.T) { // by Ctrl-C
		feed, shown, _ := flood(t)
		began := time.Now()
		feed.end()
		rest := strings.ReplaceAll(shown.String(), "put ", "")
		if time.Since(began) > 0 || rest != "`watch` has ended." {
			t.Errorf("after %s, the screen shows %q besides the changes", time.Since(began), rest)
		}
	})
	synctest.Test(t, func(t *testing.T) { flood(t) }) // by exit; synctest reports a goroutine that still waits
}
