package health

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestLoginsDoNotPileUp(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		resumed := make(chan struct{})
		l := &pipeLogin{fail: func(ctx context.Context) error {
			select {
			case <-resumed:
				return nil
			case <-ctx.Done():
			}
			client, server := net.Pipe()
			go func() {
				<-resumed
				_, _ = server.Write([]byte("R"))
			}()
			closeUnlessHung(ctx, client, ctx.Err())
			return respondingError{ctx.Err()}
		}}
		sessions := new(Sessions)
		s := sessions.use(serverAddr("a"), l, nil)
		defer sessions.leave(s, nil)
		probe := func() error {
			time.Sleep(time.Second)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			_, err := s.standing(ctx, time.Time{})
			return err
		}
		for range 60 {
			check(t, probe(), "deadline")
		}
		if n := l.logins.Load(); n < 4 || n > 10 {
			t.Errorf("60 probes have begun %d logins, want 4 to 10", n)
		}
		close(resumed)
		check(t, probe(), "")
	})
}
