package system

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirlb/weir/config"
)

func TestCheckFeatures(t *testing.T) {
	const network = capNetAdmin | capNetRaw
	const virtualIP = "cluster: {bind: '127.0.0.1:7946', addresses: [{address: 192.0.2.10}]}"
	for _, tt := range []struct {
		name, keys, sections string
		have, had            capabilities
		want                 string // in the error; empty means none
	}{
		{"nothing is used", "", "", 0, network, ""},
		{"virtual IP", "", virtualIP, capNetAdmin, 0, "lacks CAP_NET_RAW, which it needs for virtual IPs"},
		{"the command keeps the others", "", virtualIP, capNetAdmin, 0, "setcap cap_net_admin,cap_net_raw=+ep"},
		{"kept connections", "keepConnections: true", virtualIP, 0, 0, "setcap cap_net_admin,cap_net_raw,cap_bpf=+ep"},
		{"virtual IP with both", "", virtualIP, network, network | capBPF, ""},
		{"a fallback at the start", "forwarding: kernel", "", 0, 0, ""},
		{"a fallback after an upgrade", "forwarding: kernel", "", 0, capNetAdmin, "setcap cap_net_admin=+ep"},
		{"client addresses", "keepClientAddress: true", "", 0, 0, "needs for keepClientAddress"},
		{"client addresses with manual routing", "keepClientAddress: true", "", capNetRaw, 0, ""},
		{"offloading", "forwarding: offload", "", network, network | capBPF, "--cap-add BPF"},
	} {
		text := fmt.Sprintf("listen: {db: {address: ':7000', servers: [10.0.0.1], %s}}\n%s", tt.keys, tt.sections)
		cfg, err := config.Parse("weir.yaml", []byte(text))
		if err != nil {
			t.Fatalf("%s: %v", tt.name, err)
		}
		err = checkFeatures(featuresOf(cfg, tt.have), tt.have, tt.had)
		if (err == nil) != (tt.want == "") || !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%s: got %v, want %q", tt.name, err, tt.want)
		}
	}
}
