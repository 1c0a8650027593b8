package flow

import (
	"testing"
	"time"
)

func TestSessionLeavesOnlyForWorkingServer(t *testing.T) {
	for name, tt := range map[string]struct {
		clients, unreachable, seconds int
		want                          uint32 // moves
	}{
		"all servers":                {2, 2, 90, 0},
		"one server":                 {2, 1, 15, 1},
		"the other is idle":          {1, 1, 20, 0},
		"the other is idle for long": {1, 1, 45, 1},
	} {
		o, backends := passive, backendsOf(2)
		o.Datagrams = true
		o.Passive.EjectLast = false
		pool := poolOf(o, backends...)
		x := newExecutor(t, Options{Pick: through(pool, 0, nil)})
		cut := make(map[any]bool)
		for n := range tt.clients {
			x.client(n, 10)
			x.backend(n, 10)
			cut[x.flow(n).Backend()] = n < tt.unreachable
		}
		for second := range tt.seconds + 5 {
			x.after(time.Second)
			for n := range tt.clients {
				x.client(n, 10)
				if second < tt.seconds && cut[x.flow(n).Backend()] {
					x.run(x.table.NoRoute(x.flow(n), x.now, nil))
				} else {
					x.backend(n, 10)
				}
			}
			pool.Update(o, backends, x.now)
		}
		var moves uint32
		for n := range tt.clients {
			moves += x.flow(n).moves
		}
		if moves != tt.want {
			t.Errorf("%s: got %d moves, want %d", name, moves, tt.want)
		}
	}
}
