package wait

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestTimePassesWhileOthersWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var (
			mu      Mutex
			holders sync.WaitGroup
			order   []int
		)
		began := time.Now()
		for i := range 3 {
			holders.Go(func() {
				mu.Lock()
				defer mu.Unlock()
				order = append(order, i)
				time.Sleep(time.Second)
			})
			synctest.Wait()
		}
		if mu.TryLock() {
			t.Error("TryLock has taken a mutex that is held")
		}
		holders.Wait()
		if took := time.Since(began); took != 3*time.Second || !slices.Equal(order, []int{0, 1, 2}) || !mu.TryLock() {
			t.Errorf("the holders %v took %s", order, took)
		}
	})
}

func TestOnceWaitsForTheFirstCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var once Once
		calls := 0
		slow := func() { time.Sleep(time.Second); calls++ }
		go once.Do(slow)
		synctest.Wait()
		once.Do(slow)
		if calls != 1 {
			t.Errorf("%d calls have ended", calls)
		}
	})
}
