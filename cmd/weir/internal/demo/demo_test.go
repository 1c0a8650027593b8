package demo

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// startDemo runs weir demo and returns its output. It is a process of its own, because the admin endpoint refuses connections
// from a process that runs weir.
func startDemo(t *testing.T, nodes int) (text string, stop func() error) {
	t.Helper()
	out := filepath.Join(t.TempDir(), "shown")
	file, err := os.Create(out)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	cmd := exec.Command(weirtest.Binary(t), "demo", "--nodes", strconv.Itoa(nodes))
	cmd.Env = append(os.Environ(), "PATH=") // the printed commands must work without weir on the PATH
	var log strings.Builder
	cmd.Stdout, cmd.Stderr = file, &log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	stop = sync.OnceValue(func() error {
		_ = cmd.Process.Signal(os.Interrupt) // it may have ended
		return <-ended
	})
	t.Cleanup(func() {
		err := stop()
		if t.Failed() {
			t.Logf("the demo ended with %v, and logged:\n%s", err, &log)
		}
		weirtest.CheckPanics(t, log.String())
	})
	weirtest.Eventually(t, time.Minute, func() bool {
		b, err := os.ReadFile(out)
		text = string(b)
		return err == nil && strings.Contains(text, "Ctrl-C ends the demo.")
	}, "the output of the demo is complete")
	return text, stop
}

// demoExample is a command that the demo prints, and the expected output.
type demoExample struct {
	name    string
	command string // substring
	want    string // regular expression for the output
}

const (
	failureInStatus = `(?ms)^  down +server \S+ of cart.*refused.*^backends +13: 12 up, 1 down`
	trafficInTop    = `(?m)^cart +http +\w+ +1/2 +\d+ +\d+ +[0-9.]*[1-9]`
)

// demoExamples are all commands that the demo prints, in order.
var demoExamples = []demoExample{
	{"echo", "echo hi | nc", `^((alpha: hi\n){2}beta: hi\n|alpha: hi\nbeta: hi\nalpha: hi\n|beta: hi\n(alpha: hi\n){2})$`},
	{"server speaks first", "</dev/null", `^hello, you came through weir\n$`},
	{"passed through", "https://shop.", `^shop served TLS for shop.weir.test\n$`},
	{"passed through to another", "https://blog.", `^blog served TLS for blog.weir.test\n$`},
	{"certificate", "openssl", `^subject=CN=shop.weir.test\n$`},
	{"TLS ended", "https://app.", `^app served plain TCP\n$`},
	{"UDP", "nc -u", `^(epsilon: hi\nzeta: hi\n|zeta: hi\nepsilon: hi\n)$`},
	{"HTTP in turn", "-H 'Host: site.weir.test'", `^(gamma .*\ndelta|delta .*\ngamma) served / to 127.0.0.1 over http\n$`},
	{"HTTP by path", "/api/items", `^api served /api/items to 127.0.0.1 over http\n$`},
	{"middlewares", "/few", `^(HTTP/1.1 200 OK\n(gamma|delta) served / to 127.0.0.1 over http\n){2}HTTP/1.1 429 Too Many Requests\n`},
	{"HTTPS", "https://site.", `^(gamma|delta) served / to 127.0.0.1 over https\n$`},
	{"HTTP/2", "/api/items", `^HTTP/2.0 200 OK\napi served /api/items to 127.0.0.1 over https\n$`},
	{"why", "weir routers test", `^entrypoint web: router api, service api\n(.*\n)*.* api matches: .*\n(.*\n)*.* pages matches: `},
	{"unknown host", "curl -i", `^HTTP/1.1 404 Not Found\n`},
	{"unknown name", "https://else.", `^HTTP/2.0 404 Not Found\n`},
	{"metrics", "/metrics", `(?m)^weir_entrypoint_http_requests_total\{`},
	{"status", "weir status", failureInStatus},
	{"servers", "weir servers", `^(.*\n){14}$`}, // thirteen and a heading
	{"traffic", "weir top", trafficInTop},
	{"restart", "weir demo server green", ""}, // runs until a signal
}

func TestDemoExamples(t *testing.T) {
	text, stop := startDemo(t, 1)
	commands := regexp.MustCompile(`(?m)^    (\S.*)$`).FindAllStringSubmatch(text, -1)
	if len(commands) != len(demoExamples) {
		t.Fatalf("%d commands are printed, %d are tested:\n%s", len(commands), len(demoExamples), text)
	}
	admin := regexp.MustCompile(`status --admin (\S+)`).FindStringSubmatch(text)
	// Wait for all probes: a backend that comes up between two connections would restart the round robin.
	weirtest.Eventually(t, time.Minute, func() bool {
		return regexp.MustCompile(failureInStatus).MatchString(try(t, "weir status --admin "+admin[1])) &&
			regexp.MustCompile(trafficInTop).MatchString(try(t, "weir top --admin "+admin[1]))
	}, "one server of the demo has failed, and all others are up")
	if !strings.Contains(text, "dashboard at http://"+admin[1]+"/\n") {
		t.Errorf("no URL of the dashboard in:\n%s", text)
	}
	for i, p := range demoExamples {
		command := commands[i][1]
		if !strings.Contains(command, p.command) {
			t.Errorf("%s: %q is printed", p.name, command)
			continue
		}
		words := strings.Fields(command)
		if p.want == "" {
			weirtest.Start(t, words[0], words[1:], func() bool {
				return strings.Count(try(t, "weir servers --admin "+admin[1]), " up") == 13
			})
		} else if got := try(t, command); !regexp.MustCompile(p.want).MatchString(got) {
			t.Errorf("%s: %s\nshows %q, want %s", p.name, command, got, p.want)
		}
	}
	edit := regexp.MustCompile(`edit (\S+) and save`).FindStringSubmatch(text)
	if edit == nil {
		t.Fatalf("no file to edit in:\n%s", text)
	}
	if err := stop(); err != nil {
		t.Errorf("demo ends with %v", err)
	}
	if _, err := os.Stat(edit[1]); !os.IsNotExist(err) {
		t.Errorf("%s is left behind: %v", edit[1], err)
	}
}

// try runs a printed command and returns its output. Programs such as curl and nc are replaced by Go code, so they need not
// be installed.
func try(t *testing.T, command string) string {
	t.Helper()
	var words []string
	for _, m := range regexp.MustCompile(`'([^']*)'|(\S+)`).FindAllStringSubmatch(command, -1) {
		words = append(words, m[1]+m[2])
	}
	after := func(word string) string {
		i := slices.Index(words, word)
		if i < 0 || i+1 >= len(words) {
			t.Fatalf("no %s in %s", word, command)
		}
		return words[i+1]
	}
	netcat := regexp.MustCompile(`nc -(?:N|u -w 1) (\S+) (\d+)`).FindStringSubmatch(command)
	switch filepath.Base(words[0]) {
	case "for":
		if slices.Contains(words, "-u") {
			addr := net.JoinHostPort(netcat[1], netcat[2])
			return exchangeDatagram(t, addr, "hi\n") + exchangeDatagram(t, addr, "hi\n")
		}
		addr := net.JoinHostPort(netcat[1], netcat[2])
		return talk(t, addr, "hi\n") + talk(t, addr, "hi\n") + talk(t, addr, "hi\n")
	case "nc":
		return talk(t, net.JoinHostPort(netcat[1], netcat[2]), "")
	case "openssl":
		return subject(t, after("-connect"), after("-servername"))
	case "curl":
		return curl(t, words[1:])
	case "weir":
		return weirtest.Run(t, weirtest.Binary(t), words[1:]...) // the scenes run weir in this process
	}
	t.Fatalf("no replacement for %s", command)
	return ""
}

// exchangeDatagram sends a datagram and returns the answer.
func exchangeDatagram(t *testing.T, addr, text string) string {
	t.Helper()
	conn, err := net.Dial("udp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	if _, err := io.WriteString(conn, text); err != nil {
		t.Fatal(err)
	}
	answer := make([]byte, 1<<10)
	n, err := conn.Read(answer)
	if err != nil {
		t.Fatal(err)
	}
	return string(answer[:n])
}

// talk sends text, closes its side, and returns everything received.
func talk(t *testing.T, addr, text string) string {
	t.Helper()
	conn, err := net.DialTimeout("tcp", addr, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	if _, err := io.WriteString(conn, text); err != nil {
		t.Fatal(err)
	}
	_ = conn.(*net.TCPConn).CloseWrite()
	all, err := io.ReadAll(conn)
	if err != nil {
		t.Fatal(err)
	}
	return string(all)
}

// subject returns the output of openssl for the certificate that addr presents for a server name.
func subject(t *testing.T, addr, name string) string {
	t.Helper()
	conn, err := tls.Dial("tcp", addr, &tls.Config{ServerName: name, InsecureSkipVerify: true})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	return "subject=" + conn.ConnectionState().PeerCertificates[0].Subject.String() + "\n"
}

// curl requests URLs over one connection, like curl.
func curl(t *testing.T, args []string) string {
	t.Helper()
	var urls []string
	header, roots, resolved, head, unverified := http.Header{}, x509.NewCertPool(), "", false, false
	for i := 0; i < len(args); i++ {
		switch args[i] {
		case "-i":
			head = true
			continue
		case "-k":
			unverified = true
			continue
		case "-H":
			name, value, _ := strings.Cut(args[i+1], ": ")
			header.Set(name, value)
		case "--cacert":
			pem, err := os.ReadFile(args[i+1])
			if err != nil {
				t.Fatal(err)
			}
			roots.AppendCertsFromPEM(pem)
		case "--resolve": // name:port:address
			parts := strings.Split(args[i+1], ":")
			resolved = net.JoinHostPort(parts[2], parts[1])
		default:
			urls = append(urls, args[i])
			continue
		}
		i++ // a flag with a value
	}
	dials := 0
	transport := &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: roots, InsecureSkipVerify: unverified}, ForceAttemptHTTP2: true,
		DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
			dials++
			return new(net.Dialer).DialContext(ctx, network, cmp.Or(resolved, addr))
		},
	}
	defer transport.CloseIdleConnections()
	seen := ""
	for _, url := range urls {
		seen += fetch(t, &http.Client{Transport: transport, Timeout: time.Minute}, url, header, head)
	}
	if dials != 1 {
		t.Errorf("%d connections were made for %v", dials, urls)
	}
	return seen
}

func fetch(t *testing.T, client *http.Client, url string, header http.Header, head bool) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header, req.Host = header.Clone(), header.Get("Host")
	resp, err := client.Do(req)
	if err != nil {
		return "curl: " + err.Error()
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	if head {
		return resp.Proto + " " + resp.Status + "\n" + string(body)
	}
	return string(body)
}

// TestDemoNodes runs a cluster of three, tries the printed commands, and kills a backend, which must be down on all nodes.
// It does not run in parallel with the scenes: its process could take ports that they have chosen but not bound.
func TestDemoNodes(t *testing.T) {
	text, stop := startDemo(t, 3)
	find := func(pattern string) []string {
		t.Helper()
		m := regexp.MustCompile(pattern).FindStringSubmatch(text)
		if m == nil {
			t.Fatalf("no %s in:\n%s", pattern, text)
		}
		return m[1:]
	}
	run := func(command, want string) {
		t.Helper()
		if got := try(t, command); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%s\nshows %q, want %s", command, got, want)
		}
	}
	members := find(`(weir cluster nodes --admin \S+)`)[0]
	weirtest.Eventually(t, time.Minute, func() bool {
		return regexp.MustCompile(`(?m)^lb-1 .*\n^lb-2 .*\n^lb-3 `).MatchString(try(t, members))
	}, "all nodes are members: "+members)
	views := regexp.MustCompile(`weir servers --service echo --admin \S+`).FindAllString(text, -1)
	if len(views) != 3 {
		t.Fatalf("%d commands for backends are printed", len(views))
	}
	alpha := find(`server --echo alpha (\S+)`)[0]
	all := func(state string) func() bool {
		return func() bool {
			for _, view := range views {
				if !regexp.MustCompile(`(?m)^echo .*` + regexp.QuoteMeta(alpha) + ` +` + state).MatchString(try(t, view)) {
					return false
				}
			}
			return true
		}
	}
	weirtest.Eventually(t, time.Minute, all("up"), "alpha is up at all of them")
	pid, err := strconv.Atoi(find(`kill -9 (\d+)`)[0])
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	weirtest.Eventually(t, time.Minute, all("down"), "alpha is down at all of them")
	// On a busy machine, a node may confirm an order after the command has ended. The next one shows it.
	ackedByAll := func(command string) {
		t.Helper()
		weirtest.Eventually(t, time.Minute, func() bool { return strings.Contains(try(t, command), "acked 3/3") }, "all nodes acknowledge: "+command)
	}
	ackedByAll(find(`(weir drain echo \S+ --admin \S+)`)[0])
	run(find(`(weir overrides --admin \S+)`)[0], `(?m)^echo .*drain`)
	ackedByAll(find(`(weir undrain echo \S+ --admin \S+)`)[0])
	if err := stop(); err != nil {
		t.Errorf("demo ends with %v", err)
	}
	dir := filepath.Dir(find(`edit (\S+) and save`)[0])
	if _, err := os.Stat(dir); !os.IsNotExist(err) {
		t.Errorf("%s is left behind: %v", dir, err)
	}
}
