package load

import (
	"strings"
	"testing"
	"time"
)

func TestExternalRejectsUnknownTool(t *testing.T) {
	if _, err := NewExternal(ExternalSpec{Tool: "ab", Connections: 1}); err == nil || !strings.Contains(err.Error(), `"ab"`) {
		t.Errorf("an unknown tool: %v", err)
	}
}

func TestReadExternal(t *testing.T) {
	for name, read := range map[string]func([]byte) (Result, error){Wrk: readWrk, Dnsperf: readDnsperf, Iperf3: readIperf3} {
		for _, text := range []string{"", "{}", "totals 1 2\n", "\n  Queries sent: x\n", `{"error": "the server is busy"}`} {
			if res, err := read([]byte(text)); err == nil && (name != Iperf3 || res.Exchanges > 0) {
				t.Errorf("%s reads %q as %+v", name, text, res)
			}
		}
	}
	res, err := readWrk([]byte("Running 1s test\n  2 threads\n\ntotals 1000 20000 300 4 2\nlatency 0.50000 7\nlatency 0.99900 8\nlatency 1.00000 9\n"))
	if err != nil || res.Exchanges != 20000 || res.Bytes != 300 || res.Errors != 6 || res.Wrong != 2 || res.Elapsed != time.Millisecond ||
		res.P50 != 7*time.Microsecond || res.P999 != 8*time.Microsecond || len(res.Curve) != 3 {
		t.Errorf("%v, %+v", err, res)
	}
	res, err = readDnsperf([]byte("\n  Queries sent:         9\n  Queries completed:    8 (88.89%)\n  Queries lost:         1 (11.11%)\n\n" +
		"  Response codes:       NOERROR 5 (62.50%), SERVFAIL 3 (37.50%)\n  Run time (s):         1.5\n"))
	if err != nil || res.Exchanges != 8 || res.Sent != 9 || res.Lost != 1 || res.Wrong != 3 || res.Elapsed != 1500*time.Millisecond {
		t.Errorf("%v, %+v", err, res)
	}
}
