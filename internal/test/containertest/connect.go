package containertest

import (
	"fmt"
	"os/exec"
)

// Connect joins two hosts by a network. Their addresses are 10.99.0.1 and 10.99.0.2.
func Connect(a, b *Host) {
	a.t.Helper()
	out, err := exec.Command("ip", "link", "add", "cable", "netns", a.init, "type", "veth", "peer", "name", "cable", "netns", b.init).CombinedOutput()
	if err != nil {
		a.t.Fatalf("connect hosts: %v\n%s", err, out)
	}
	for i, h := range []*Host{a, b} {
		h.Run("ip", "address", "add", fmt.Sprintf("10.99.0.%d/24", i+1), "dev", "cable")
		h.Run("ip", "link", "set", "cable", "up")
	}
}
