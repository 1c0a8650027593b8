package load

import (
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"
)

// For a lenient client, a truncated answer or a status of a failed backend is an error but not a wrong answer. Other content
// is still wrong.
func TestLenient(t *testing.T) {
	for name, tt := range map[string]struct {
		says  string
		wrong bool
	}{
		"cut short": {says: "HTTP/1.1 200 OK\r\nContent-Length: 128\r\n\r\nabc"},
		"gone":      {says: "HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n"},
		"refused":   {says: "HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n", wrong: true},
		"altered":   {says: "HTTP/1.1 200 OK\r\nContent-Length: 128\r\n\r\n" + strings.Repeat("?", 128), wrong: true},
	} {
		t.Run(name, func(t *testing.T) {
			addr, stop := misbehaveOnce(t, func(c net.Conn) {
				if _, err := c.Read(make([]byte, small)); err == nil {
					c.Write([]byte(tt.says))
				}
			})
			c := client(t, ClientSpec{
				Addr: addr, Exchange: Exchange{Answer: 128, HTTP: true}, Connections: 1, Lenient: true,
				Duration: time.Minute,
			})
			res, err := c.Run(stop, func() {})
			if err != nil {
				t.Fatal(err)
			}
			if res.Errors != 1 || (res.Wrong == 1) != tt.wrong {
				t.Errorf("%d errors, %d wrong: %s", res.Errors, res.Wrong, res.LastError)
			}
		})
	}
}

// Results of parallel clients are merged.
func TestMerged(t *testing.T) {
	part := func(errText string, wrong int, latencies ...time.Duration) Result {
		var h Histogram
		for _, d := range latencies {
			h.Add(d)
		}
		r := Result{Exchanges: len(latencies), Errors: wrong, Wrong: wrong, LastError: errText, Sent: 5, Lost: 1, Unanswered: 1, Elapsed: time.Duration(len(latencies)) * time.Second}
		r.setLatencies(&h)
		return r
	}
	res := Merged([]Result{part("bad", 1, 10, 20, 30), part("late", 0, 40), {}})
	if res.Exchanges != 4 || res.P50 != 20 || res.Latency.Quantile(1) != 40 || res.Latency.Count() != 4 {
		t.Errorf("%d exchanges, median %v, longest %v", res.Exchanges, res.P50, res.Latency.Quantile(1))
	}
	if res.LastError != "bad" || res.Wrong != 1 || res.Sent != 10 || res.Lost != 2 || res.Unanswered != 2 || res.Elapsed != 3*time.Second {
		t.Errorf("%+v", res)
	}
}

func TestInvalidRates(t *testing.T) {
	kind := Exchange{Request: 64, Answer: 128}
	for _, spec := range []ClientSpec{
		{Connections: 1, Exchange: kind, Rate: -1},
		{Connections: 1, Exchange: kind, Rate: 2 * maxRate},
		{Connections: 1, Exchange: kind, Rate: 1, Hold: true},
	} {
		if err := spec.check(); err == nil {
			t.Errorf("%+v is accepted", spec)
		}
	}
	good := FlowSpec{Addr: netip.MustParseAddrPort("127.0.0.1:1").String(), Flows: 10, InFlight: 10, Datagrams: Datagrams{Size: 64}, Patience: time.Second, Rate: 250}
	if err := good.check(); err != nil {
		t.Fatal(err)
	}
	for name, change := range map[string]func(*FlowSpec){
		"more than is remembered": func(s *FlowSpec) { s.Rate = 330 },
		"not answered":            func(s *FlowSpec) { s.Datagrams.OneWay, s.Counter = true, "127.0.0.1:2" },
		"a flood too":             func(s *FlowSpec) { s.Open = true },
		"trains":                  func(s *FlowSpec) { s.Datagrams.Train = 2 },
		"held":                    func(s *FlowSpec) { s.Hold = true },
		"negative":                func(s *FlowSpec) { s.Rate = -1 },
	} {
		spec := good
		change(&spec)
		if err := spec.check(); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}
