//go:build system

package packaging_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/containertest"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// tutorialScript returns a shell script that saves the files in some sections of a page and types their commands, and the
// output that the page shows for the last command.
func tutorialScript(t *testing.T, path string, headings ...string) (script, lastOutput string) {
	t.Helper()
	page, err := os.ReadFile("../../../" + path)
	if err != nil {
		t.Fatal(err)
	}
	var text string
	for _, heading := range headings {
		_, section, ok := strings.Cut(string(page), "\n## "+heading+"\n")
		if !ok {
			t.Fatalf("%s has no section %q", path, heading)
		}
		section, _, _ = strings.Cut(section, "\n## ")
		text += section
	}
	blocks := regexp.MustCompile("(?ms)^(?:Save this as `([^`]+)`:\n\n```yaml(?: weir)?|```console)\n(.*?)^```$")
	for _, block := range blocks.FindAllStringSubmatch(text, -1) {
		if block[1] != "" {
			script += "cat > " + block[1] + " <<'END'\n" + block[2] + "END\n"
			continue
		}
		for line := range strings.Lines(block[2]) {
			if command, ok := strings.CutPrefix(line, "$ "); ok || strings.HasSuffix(script, "\\\n") {
				script, lastOutput = script+command, ""
			} else {
				lastOutput += line
			}
		}
	}
	return script, strings.TrimSpace(lastOutput)
}

// composeStandIns replace the user and the internet. Pebble stands in for Let's Encrypt, on loopback in the network
// namespace of weir's container. It can only start after weir, so weir reloads to repeat its first ACME orders.
const composeStandIns = `set -e
cd "$DIR"
mkdir -p shop/config
cp ca.pem shop/config/
cat > shop/compose.override.yaml <<END
services:
  weir: { extra_hosts: ["shop.example.com:127.0.0.1", "weir.example.com:127.0.0.1"] }
  pebble:
    image: nginx:stable
    network_mode: service:weir
    volumes: ["$DIR:/test:ro"]
    environment: { PEBBLE_VA_NOSLEEP: "1", PEBBLE_WFE_NONCEREJECT: "0" }
    command: [/test/pebble, -config, /test/pebble.json]
END
ln -s "${DOCKER_HOST#unix://}" /var/run/docker.sock
make() { [ "$*" = image ] && command docker load --input "$IMAGE"; }
openssl() { command openssl "$@" secret; }
curl() { command curl --insecure --noproxy '*' --resolve shop.example.com:443:127.0.0.1 "$@"; }
docker() {
	[ "$1" = compose ] && shift
	grep -q caServer config/weir.yaml ||
		sed -i 's|^    acme:$|&\n      caServer: https://127.0.0.1:14000/dir\n      caCertificates: [/etc/weir/ca.pem]|' config/weir.yaml
	grep -q caServer config/weir.yaml
	docker-compose "$@"
	if [ "$*" = "up --detach --wait" ]; then
		for try in $(seq 40); do
			[ "$(docker-compose exec weir weir certificates | grep -c Pebble)" = 2 ] && return
			docker-compose exec weir weir reload
			sleep 1
		done
		docker-compose logs
		return 1
	fi
}
`

// TestComposeTutorial types the Compose tutorial, whose files are those of examples/letsencrypt.
func TestComposeTutorial(t *testing.T) {
	t.Parallel()
	image := file(t, firstRelease(t), "weir-1*.tar")
	script, want := tutorialScript(t, "docs/reference/docker.md", "Docker Compose with Let's Encrypt")
	dir := t.TempDir()
	writePebble(t, dir, "127.0.0.1")
	openToAll(t, dir)
	h := containertest.Docker(t)
	h.Run("docker", "load", "--input", h.Image("nginx:stable", want, "80"))
	if got := h.Run("env", "DIR="+dir, "IMAGE="+image, "bash", "-c", composeStandIns+script); !strings.HasSuffix(got, "\n"+want) {
		t.Errorf("the tutorial does not end with %q:\n%s", want, got)
	}
	dashboard := func(args ...string) string {
		return h.Run("curl", append(args, "-sk", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}",
			"--resolve", "weir.example.com:443:127.0.0.1", "https://weir.example.com/dashboard/")...)
	}
	if got := dashboard() + " " + dashboard("--user", "admin:secret"); got != "401 200" {
		t.Errorf("the dashboard without and with the password: %s", got)
	}
	// A new container has the certificates although the CA is gone.
	compose := func(args ...string) string {
		return h.Run("docker-compose", append([]string{"--project-directory", dir + "/shop"}, args...)...)
	}
	compose("down", "--timeout", "1")
	compose("up", "--detach", "--wait", "weir")
	if got := compose("exec", "-T", "weir", "weir", "certificates"); !strings.Contains(got, "Pebble") {
		t.Errorf("the volume has not kept the certificates:\n%s", got)
	}
	compose("down", "--timeout", "1")
}

// writePebble writes Pebble and its configuration to a directory that a container mounts as /test.
func writePebble(t *testing.T, dir, listenIP string) {
	t.Helper()
	build := exec.Command("go", "build", "-C", "../../../tools/pebble", "-o", dir+"/pebble", "github.com/letsencrypt/pebble/v2/cmd/pebble")
	build.Env = append(os.Environ(), "GOTOOLCHAIN=auto", "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build Pebble: %v\n%s", err, out)
	}
	ca := weirtest.CA(t)
	cert := ca.Server("127.0.0.1", "pebble")
	for name, from := range map[string]string{"ca.pem": ca.File, "pebble.crt": cert.CertFile, "pebble.key": cert.KeyFile} {
		weirtest.Run(t, "install", "-m", "644", from, filepath.Join(dir, name))
	}
	config := `{"pebble": {"listenAddress": "` + listenIP + `:14000", "certificate": "/test/pebble.crt", "privateKey": "/test/pebble.key",
		"httpPort": 80, "tlsPort": 443, "keyAlgorithm": "ecdsa", "retryAfter": {"authz": 1, "order": 1},
		"profiles": {"default": {"description": "the only one", "validityPeriod": 7776000}}}}`
	if err := os.WriteFile(dir+"/pebble.json", []byte(config), 0o644); err != nil {
		t.Fatal(err)
	}
}

// TestKubernetesTutorial types the Kubernetes tutorial. The node already has the images, instead of a registry.
func TestKubernetesTutorial(t *testing.T) {
	t.Parallel()
	image := file(t, firstRelease(t), "weir-1*.tar")
	script, want := tutorialScript(t, "docs/guide/kubernetes.md", "Build and push the image", "Gateway API")
	checkout, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	h := containertest.Kubernetes(t)
	importForCharts(h, image)
	h.Import(h.Image("nginx:stable", want, "80"))
	script = regexp.MustCompile(`https://github.com/\S+/standard-install.yaml`).ReplaceAllLiteralString(script, gatewayAPI(t, "standard"))
	// The page runs port-forward in a second terminal, and a reader needs a moment to get there.
	script = regexp.MustCompile(`(?m)^kubectl port-forward .*$`).ReplaceAllString(script, "$0 > /dev/null 2>&1 &")
	const standIns = `set -e; cd "$0"
make() { [ "$*" = image ]; }
docker() { :; }
helm() { /opt/weir-test-deps-helm/bin/helm "${@/registry.example.com\//}"; }
curl() { command curl --noproxy '*' --fail --retry 30 --retry-delay 1 --retry-all-errors "$@"; }
`
	if got := h.Run("bash", "-c", standIns+script, checkout); !strings.HasSuffix(got, "\n"+want) {
		t.Errorf("the tutorial does not end with %q:\n%s", want, got)
	}
}
