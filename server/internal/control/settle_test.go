package control

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"
)

func TestWaitForChangeInProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewLoop(slog.New(slog.DiscardHandler), false)
		followUp := l.NewSignal(func() { time.Sleep(time.Second) })
		expect := func(name string, want time.Duration, wait func()) {
			t.Helper()
			synctest.Wait()
			began := time.Now()
			wait()
			if got := time.Since(began); got != want {
				t.Errorf("%s: waited %v, want %v", name, got, want)
			}
		}
		query := func() { l.BeginQuery()() }
		expect("query before Run", 0, query)
		go l.Run(nil)
		defer l.Call(l.Exit)
		expect("query of an idle loop", 0, query)

		end := l.BeginQuery()
		l.Call(followUp)
		expect("change during a query", time.Second, end)

		l.Send(t.Context(), func() { time.Sleep(time.Minute) })
		expect("query of a hung loop", queryWait, query)
		expect("command", time.Minute-queryWait, func() { l.Settle(t.Context()) })
	})
}
