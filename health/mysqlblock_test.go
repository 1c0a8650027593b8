package health

import (
	"testing"
	"time"

	"github.com/weirlb/weir/upstream"
)

// HAProxy's mysql-check logs in every 2 s by default.
func TestMySQLLoginsAreAtMostTwoSecondsApart(t *testing.T) {
	for _, params := range []Params{{}, {Role: RoleCheck{Want: Primary}}, {Query: Query{Text: "SELECT 1"}}} {
		prober := newProber(t, "mysql", params)
		s := &session{all: new(Sessions)}
		switch p := prober.(type) {
		case roleProber:
			s.login = p.login
		case *queryProber:
			s.login = p.login
		}
		if s.login != nil {
			conv, _ := new(pipeLogin).connect(t.Context(), serverAddr("a"))
			s.start(conv)
			conv.close()
		}
		now := time.Now()
		c := NewChecker(backend(), Options{Prober: prober, Pace: new(Pace)}, func(Transition) {})
		c.status.Store(&Status{Health: upstream.Up, At: now})
		c.counted = now
		for range 100 {
			if next := c.due(now); next.Sub(now) > 2*time.Second || next.Before(s.renewAt) {
				t.Fatalf("%T: next probe in %v, next login in %v", prober, next.Sub(now), max(s.renewAt.Sub(now), 0))
			}
		}
	}
}
