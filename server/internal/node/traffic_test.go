package node

import (
	"math"
	"testing"

	"github.com/weirlb/weir/admin"
)

func TestTrafficOfOtherNodes(t *testing.T) {
	want := admin.Rates{
		Seconds: 60, Connections: 1, Requests: 2, Aborted: 3, Errors: 4, ErrorShare: 0.5, BytesIn: 6, BytesOut: 7,
		P50: 0.125, P90: 0.25, P99: 8,
	}
	valid := encodeTraffic(want)
	for _, b := range [][]byte{valid, append(encodeTraffic(want), "a later field"...)} {
		if got := decodeTraffic(b); got == nil || *got != want {
			t.Errorf("%x: got %+v, want %+v", b, got, want)
		}
	}
	for name, b := range map[string][]byte{
		"empty":           nil,
		"truncated":       valid[:len(valid)-1],
		"a later format":  append([]byte{trafficFormat + 1}, valid[1:]...),
		"not a number":    encodeTraffic(admin.Rates{P99: math.NaN()}),
		"infinite":        encodeTraffic(admin.Rates{Requests: math.Inf(1)}),
		"too large":       encodeTraffic(admin.Rates{BytesIn: 2 * maxRate}),
		"negative":        encodeTraffic(admin.Rates{Errors: -1}),
		"a share above 1": encodeTraffic(admin.Rates{ErrorShare: 1.5}),
	} {
		if got := decodeTraffic(b); got != nil {
			t.Errorf("%s: got %+v, want nil", name, got)
		}
	}
}
