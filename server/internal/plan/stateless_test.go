package plan

import (
	"testing"
	"time"

	"github.com/weirlb/weir/upstream"
)

func TestOnlyDNSClientsTryBackupDespiteCheck(t *testing.T) {
	for check, want := range map[string]bool{"dns": true, "tcp": false} {
		p := planOf(t, `listen: { a: { address: ":53", servers: [10.0.0.1, {address: "10.0.0.2:53", priority: 1}], `+
			`healthCheck: {type: `+check+`} } }`).Pool(TCP.Key("a"))
		now := time.Now()
		var backends []*upstream.Backend
		for _, e := range p.Endpoints {
			b := upstream.NewBackend("a", e)
			b.SetHealth(upstream.Up, now)
			backends = append(backends, b)
		}
		pool := upstream.NewPool("a", nil)
		pool.Update(*p.Options, backends, now)
		if b, err := pool.Acquire(0, backends[:1], now); (b == backends[1]) != want {
			t.Errorf("%s: got the backup %t (%v), want %t", check, !want, err, want)
		}
	}
}
