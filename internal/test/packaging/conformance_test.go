//go:build system && conformance

package packaging_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/containertest"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// Each gateway of the tests gets an address of its own.
const conformanceConfig = `
admin: { address: "127.0.0.1:9080" }
entryPoints: { own: { address: "127.0.0.1:8081" } }
providers:
  providersThrottleDuration: 0s
  kubernetesGateway: { addresses: [ 10.78.0.0/24 ] }
`

// The suite asks less often than by default, which leaves more of the CPUs to others, and has the patience that a busy machine needs.
// It must give up a request in time to repeat it within a minute, because a datagram is lost if no pod is ready yet.
const conformanceOptions = `
timeoutConfig: { defaultPollInterval: 250ms, getTimeout: 2m, deleteTimeout: 2m, requestTimeout: 15s, defaultTestTimeout: 5m }
usableNetworkAddresses: [ { type: IPAddress, value: 10.78.0.200 } ]
unusableNetworkAddresses: [ { type: IPAddress, value: 192.0.2.1 } ]
`

// TestConformance runs the conformance suite of the Gateway API against weir, which is a process on the only node of a cluster. CONFORMANCE has
// further flags of the suite, CONFORMANCE_REPORT the file for its report.
func TestConformance(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := func(name string) string { return filepath.Join(dir, name) }
	build := func(name string, args ...string) string {
		t.Helper()
		cmd := exec.Command("go", append(append([]string{"-C", "../../../tools/conformance"}, args...), "-o", file(name))...)
		if name == "echo" {
			cmd.Args = append(cmd.Args, "sigs.k8s.io/gateway-api-conformance-images/echo-basic")
		}
		cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("build %s: %v\n%s", name, err, out)
		}
		return file(name)
	}
	suite, echo := build("suite", "test", "-vet=off", "-ldflags=-s -w", "-c"), build("echo", "build")
	weir := weirtest.Binary(t)
	for name, text := range map[string]string{
		"weir.yaml": conformanceConfig, "options.yaml": conformanceOptions,
		"class.json": `{"apiVersion":"gateway.networking.k8s.io/v1","kind":"GatewayClass","metadata":{"name":"weir"},"spec":{"controllerName":"github.com/weirlb/weir"}}`,
	} {
		if err := os.WriteFile(file(name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	h := containertest.Kubernetes(t)
	manifests, err := exec.Command("sh", "-c", `grep -rhoE 'registry.k8s.io/[a-z./-]+:[a-z0-9.-]+' "$(go -C ../../../tools/conformance list -f '{{.Dir}}' sigs.k8s.io/gateway-api/conformance)" | sort -u`).Output()
	if err != nil {
		t.Fatalf("find the images: %v", err)
	}
	for _, image := range strings.Fields(string(manifests)) {
		switch {
		case strings.Contains(image, "/echo-basic:"):
			h.Import(h.Program(image, echo))
		case strings.Contains(image, "/coredns:"):
			h.Import(h.Program(image, "/opt/weir-test-deps/bin/coredns"))
		}
	}
	h.Run("ip", "route", "add", "local", "10.78.0.0/24", "dev", "lo")
	h.Run("kubectl", "apply", "--server-side", "-k", gatewayAPI(t, "experimental"))
	h.Run("kubectl", "wait", "--for=condition=Established", "--timeout=5m", "crd", "--all")
	h.Run("kubectl", "apply", "-f", file("class.json"))
	h.Run("sh", "-c", `"$0" run -c "$1" >"$2" 2>&1 &`, weir, file("weir.yaml"), weirtest.WatchLogFile(t, file("log")))
	t.Cleanup(func() {
		text, _ := os.ReadFile(file("log"))
		if t.Failed() {
			t.Logf("log of weir:\n%s", text[max(0, len(text)-20000):])
		}
	})
	h.Run("kubectl", "wait", "--for=condition=Accepted", "--timeout=5m", "gatewayclass/weir")
	args := append([]string{
		"-c", `("$@" >"$0" 2>&1; echo $? >"$0.status") &`, file("result"), suite, "-test.v", "-test.timeout=50m", "-test.parallel=8", // most tests wait
		"-gateway-class=weir",
		"-conformance-profiles=GATEWAY-HTTP,GATEWAY-GRPC,GATEWAY-TLS,GATEWAY-TCP,GATEWAY-UDP", "-conformance-options-file=" + file("options.yaml"), "-report-output=" + file("report.yaml"),
		"-organization=weirlb", "-project=weir", "-url=https://github.com/weirlb/weir", "-version=main", "-contact=https://github.com/weirlb/weir/issues",
	}, strings.Fields(os.Getenv("CONFORMANCE"))...)
	h.Run("sh", args...)
	status := ""
	weirtest.Eventually(t, 50*time.Minute, func() bool {
		text, _ := os.ReadFile(file("result.status"))
		status = strings.TrimSpace(string(text))
		return status != ""
	}, "the suite ends")
	result, _ := os.ReadFile(file("result"))
	report, err := os.ReadFile(file("report.yaml"))
	if status != "0" || err != nil {
		t.Errorf("the suite fails: %s, %v\n%s", status, err, suiteFailures(string(result)))
		pods, _ := h.TryRun("kubectl", "get", "pods", "--all-namespaces")
		events, _ := h.TryRun("kubectl", "get", "events", "--all-namespaces", "--field-selector", "type=Warning")
		t.Logf("%s\n%s\n%s", result[max(0, len(result)-5000):], pods, events)
		return
	}
	t.Logf("%s", report)
	if to := os.Getenv("CONFORMANCE_REPORT"); to != "" {
		if err := os.WriteFile(to, report, 0o644); err != nil {
			t.Error(err)
		}
	}
}

// suiteFailures returns the last log lines of the first failed test, followed by the names of all failed tests. The
// output of parallel tests is interleaved, so the end of the output rarely shows the cause.
func suiteFailures(output string) string {
	var failed, lines []string
	first, current, cleaningUp := "", "", false
	for _, m := range regexp.MustCompile(`--- FAIL: (\S+).*`).FindAllStringSubmatch(output, -1) {
		failed = append(failed, m[0])
		if first == "" || strings.HasPrefix(m[1], first+"/") {
			first = m[1]
		}
	}
	for line := range strings.Lines(output) {
		switch fields := strings.Fields(line); {
		case len(fields) == 3 && fields[0] == "===":
			current = fields[2]
		case current != first, cleaningUp:
		case strings.Contains(line, ": Deleting "), strings.Contains(line, "--- FAIL"):
			cleaningUp = true
		default:
			lines = append(lines, line)
		}
	}
	return strings.Join(lines[max(0, len(lines)-12):], "") + strings.Join(failed, "\n")
}
