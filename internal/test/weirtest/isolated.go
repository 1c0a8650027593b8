package weirtest

import (
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// Isolated runs a top-level test again in a new process, in an empty network namespace and without the settings of
// cloud SDKs, so that the test cannot reach a real cloud or metadata service. It returns true in that process. In the
// original process, it returns false when the test has ended.
func Isolated(t *testing.T) bool {
	t.Helper()
	const variable = "WEIRTEST_ISOLATED"
	if os.Getenv(variable) == t.Name() {
		Run(t, "ip", "link", "set", "lo", "up")
		return true
	}
	t.Parallel()
	timeout := "-test.timeout=10m"
	if Soak() {
		timeout = "-test.timeout=1h"
	}
	cmd := exec.CommandContext(t.Context(), Tool(t, "unshare"), "--net", os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v", timeout)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool {
		prefixes := []string{"AWS_", "AZURE_", "GCE_", "GOOGLE_", "HTTP_PROXY=", "HTTPS_PROXY=", "NO_PROXY="}
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(strings.ToUpper(v), prefix) })
	})
	cmd.Env = append(cmd.Env, variable+"="+t.Name(), "AWS_CONFIG_FILE=/dev/null", "AWS_SHARED_CREDENTIALS_FILE=/dev/null", "AWS_EC2_METADATA_DISABLED=true")
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()+" ") {
		t.Errorf("in the network namespace: %v\n%s", err, out)
	}
	return false
}

// OnlyLoopback reports whether the host has only loopback addresses. Benchmarks that use a cloud SDK require that:
//
//	unshare --net sh -c 'ip link set lo up && go test -bench ...'
func OnlyLoopback() bool {
	all, err := net.InterfaceAddrs()
	return err == nil && !slices.ContainsFunc(all, func(a net.Addr) bool { return !a.(*net.IPNet).IP.IsLoopback() })
}
