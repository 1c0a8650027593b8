package announce

import (
	"strings"
	"testing"
	"time"
)

func TestVerdict(t *testing.T) {
	// Each character is one second. x means impaired, or counted; ? means that the other node is unknown.
	long := strings.Repeat
	for name, tt := range map[string]struct{ own, other, want string }{
		"own fault":           {".xxxx.", "......", "...xx."},
		"brief faults":        {".xx.xx", "......", "......"},
		"impaired start":      {"xxx.", "?...", ".xx."},
		"no kube-proxy":       {"xxxxxx", "?xx??x", "......"},
		"common outage":       {".xxxxxxxx.", "...xx.....", ".........."},
		"outage after fault":  {".xxxxxx", "....xxx", "...xxxx"},
		"fault after outage":  {long("x", 32), "x" + long(".", 31), long(".", 31) + "x"},
		"kube-proxy replaced": {long("x", 601), "." + long("x", 600), long("x", 600) + "."},
	} {
		var v verdict
		var got strings.Builder
		for i := range tt.own {
			others := map[byte][]bool{'x': {true}, '.': {false}}[tt.other[i]]
			v.update(tt.own[i] == 'x', others, 2*time.Second, time.Unix(int64(i), 0))
			got.WriteByte(map[bool]byte{true: 'x', false: '.'}[v.counts])
		}
		if got.String() != tt.want {
			t.Errorf("%s: got %s, want %s", name, &got, tt.want)
		}
	}
}
