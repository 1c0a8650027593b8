package system

import (
	"strings"
	"testing"
)

func TestHostLimits(t *testing.T) {
	t.Parallel()
	good := hostLimits{descriptors: 1 << 20, ports: 28232, tracked: 100, trackable: 4 << 20, backlog: 4096, receive: 4 << 20, idle: 432000}
	web := hostNeeds{tcp: true, udp: true, listeners: 2}
	for _, tt := range []struct {
		name   string
		change func(*hostLimits, *hostNeeds)
		want   string // part of the only finding
	}{
		{"a good host", func(*hostLimits, *hostNeeds) {}, ""},
		{"nothing is known", func(h *hostLimits, _ *hostNeeds) { *h = hostLimits{} }, ""},
		{"few files", func(h *hostLimits, _ *hostNeeds) { h.descriptors = 1024 }, "1024 open files allow 383 client"},
		{"more clients than files", func(_ *hostLimits, n *hostNeeds) { n.connections = 1 << 20 }, "engine.maxConnections is 1048576"},
		{"few ports", func(h *hostLimits, _ *hostNeeds) { h.ports = 5000 }, "5000 local ports"},
		{"conntrack is nearly full", func(h *hostLimits, _ *hostNeeds) { h.tracked = 3900000 }, "tracks 3900000 of at most"},
		{"conntrack is small", func(h *hostLimits, _ *hostNeeds) { h.trackable = 262144 }, "at most 262144 connections"},
		{"a short queue", func(h *hostLimits, _ *hostNeeds) { h.backlog = 128 }, "128 new connections"},
		{"small buffers", func(h *hostLimits, _ *hostNeeds) { h.receive = 212992 }, "212992 bytes"},
		{"idle connections end early", func(h *hostLimits, n *hostNeeds) { h.idle, n.kernel = 3600, true }, "after 1h0m0s without a packet"},
		{"but not those of the relay", func(h *hostLimits, _ *hostNeeds) { h.idle = 3600 }, ""},
		{"UDP alone", func(h *hostLimits, n *hostNeeds) { h.descriptors, h.backlog, n.tcp = 1024, 128, false }, ""},
	} {
		h, needs := good, web
		tt.change(&h, &needs)
		got := h.check(needs)
		if (tt.want == "" && len(got) > 0) || (tt.want != "" && (len(got) != 1 || !strings.Contains(got[0].Text, tt.want) || got[0].Mend == "")) {
			t.Errorf("%s: %+v", tt.name, got)
		}
	}
}
