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
		var client, server net.Conn
		l := &pipeLogin{fail: func(ctx context.Context) error {
			client, server = net.Pipe()
			<-ctx.Done()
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
		l.fail = nil
		go func() { _, _ = server.Write([]byte("R")) }()
		check(t, probe(), "")
	})
}
