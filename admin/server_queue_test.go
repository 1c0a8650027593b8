package admin

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestDumpsWaitForTheirTurn(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		var begun atomic.Int64
		finish := make(chan struct{})
		s := New(Options{Weir: &fixed{}, Config: func(context.Context) ([]byte, error) {
			begun.Add(1)
			<-finish
			return []byte("{}"), nil
		}})
		var all sync.WaitGroup
		for _, path := range []string{"/api/v1/config", "/api/v1/config", "/api/rawdata", "/api/overview", "/api/http/routers"} {
			all.Go(func() {
				if rec := call(t, s, "GET", path, ""); rec.Code != http.StatusOK {
					t.Errorf("%s: %d", path, rec.Code)
				}
			})
		}
		synctest.Wait()
		if n := begun.Load(); n != gateWidth {
			t.Errorf("%d dumps run at the same time", n)
		}
		if rec := call(t, s, "GET", "/api/v1/status", ""); rec.Code != http.StatusOK {
			t.Errorf("the status: %d", rec.Code)
		}
		close(finish)
		all.Wait()
	})
}

// slowReader is a response whose client takes a second for each write.
type slowReader struct {
	*httptest.ResponseRecorder
	deadlines []time.Time
}

func (s *slowReader) SetWriteDeadline(t time.Time) error {
	s.deadlines = append(s.deadlines, t)
	return nil
}

func (s *slowReader) Write(b []byte) (int, error) {
	time.Sleep(time.Second)
	return s.ResponseRecorder.Write(b)
}

func TestReadingExtendsTheDeadline(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		w, began := &slowReader{ResponseRecorder: httptest.NewRecorder()}, time.Now()
		text := strings.Repeat("x", 55*stallUnit)
		make(gate, 1).pass(func(w http.ResponseWriter, _ *http.Request) {
			replyText(w, http.StatusOK, text)
		})(w, httptest.NewRequest("GET", "/", nil))
		if w.Body.String() != text || len(w.deadlines) != 55 {
			t.Fatalf("%d bytes, %d deadlines", w.Body.Len(), len(w.deadlines))
		}
		for i, want := range map[int]time.Duration{0: stallTimeout, 1: stallTimeout + time.Second, 54: writeTimeout} {
			if got := w.deadlines[i].Sub(began); got != want {
				t.Errorf("deadline %d is after %v, want %v", i, got, want)
			}
		}
	})
}
