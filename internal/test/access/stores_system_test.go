//go:build system

package access_test

import (
	"fmt"
	"net"
	"os/exec"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestProtectedRoutesStayClosedInStores is TestProtectedRoutesStayClosed for the providers that need an installed server. Each batch of sites has a
// root key of its own.
func TestProtectedRoutesStayClosedInStores(t *testing.T) {
	for name, start := range map[string]func(t *testing.T) (addr string, write func(map[string]string)){
		"etcd": func(t *testing.T) (string, func(map[string]string)) {
			server := weirtest.Etcd(t, weirtest.EtcdOptions{Args: []string{"--max-txn-ops", "1000"}})
			return server.Addr, func(keys map[string]string) {
				script := "\n" // no conditions
				for key, value := range keys {
					script += fmt.Sprintf("put %q %q\n", key, value)
				}
				txn := exec.Command(weirtest.Tool(t, "etcdctl"), "--endpoints", server.Addr, "txn")
				txn.Stdin = strings.NewReader(script + "\n\n")
				if out, err := txn.CombinedOutput(); err != nil {
					t.Fatalf("etcdctl txn: %v: %s", err, out)
				}
			}
		},
		"redis": func(t *testing.T) (string, func(map[string]string)) {
			server := weirtest.Redis(t, weirtest.RedisOptions{})
			_, port, _ := net.SplitHostPort(server.Addr)
			return server.Addr, func(keys map[string]string) {
				args := []string{"-p", port, "MSET"}
				for key, value := range keys {
					args = append(args, key, value)
				}
				weirtest.Run(t, "redis-cli", args...)
			}
		},
		"zooKeeper": func(t *testing.T) (string, func(map[string]string)) {
			server := weirtest.ZooKeeper(t)
			return server.Addr, func(keys map[string]string) {
				client := server.Client("writer:secret") // an idle session can expire between batches
				for key, value := range keys {
					client.Set("/"+key, value)
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addr, write := start(t)
			batch := 0
			store := provider{faults: documentFaults, publish: func(_ *testing.T, p *proxy, sites []*site, _ string) string {
				batch++
				root, keys := fmt.Sprint("batch", batch), make(map[string]string)
				for key, value := range p.keys(sites) {
					keys[root+strings.TrimPrefix(key, "traefik")] = value
				}
				write(keys)
				return fmt.Sprintf("%s: { endpoints: [ %q ], rootKey: %s }", name, addr, root)
			}}
			store.testSites(t)
		})
	}
}
