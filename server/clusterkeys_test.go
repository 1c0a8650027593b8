package server

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/config"
)

// The limits that config checks are those of the cluster package.
func TestClusterLimitsMatchConfig(t *testing.T) {
	if config.MinClusterKey != cluster.MinSecret || config.MaxClusterKeys != cluster.MaxEncryptionKeys || config.MaxNodeName != cluster.MaxName {
		t.Error("the configuration has other bounds than the cluster")
	}
	for length, fits := range map[int]bool{config.MaxClusterName: true, config.MaxClusterName + 1: false} {
		name := strings.Repeat("n", length)
		n, err := cluster.New(cluster.NodeOptions{Name: name, Node: "a", Bind: netip.MustParseAddrPort("127.0.0.1:0")})
		if err == nil {
			_ = n.Close()
		}
		if (err == nil) != fits {
			t.Errorf("a name of %d bytes: %v", length, err)
		}
	}
}
