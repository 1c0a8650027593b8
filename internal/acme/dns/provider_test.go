//go:build !slim

package dns

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"
	miekg "github.com/miekg/dns"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// testValue is the TXT value for the key authorization t.p.
const testValue = "8QTinVliayJsw89jzDfZHWf3TQIMoQnGeXNhH8mGIec"

func setenv(t *testing.T, pairs ...string) {
	for pair := range slices.Chunk(pairs, 2) {
		t.Setenv(pair[0], pair[1])
	}
}

// newTestSolver sets variables and returns a solver. Its resolver has the zone example, with a CNAME for alias.example.
func newTestSolver(t *testing.T, provider string, env ...string) *Solver {
	t.Helper()
	setenv(t, env...)
	resolver := weirtest.ServeUDP(t, func(_ netip.AddrPort, datagram []byte) [][]byte {
		var query, reply miekg.Msg
		if query.Unpack(datagram) != nil {
			return nil
		}
		reply.SetReply(&query)
		for _, text := range []string{"example. SOA ns. admin. 1 1 1 1 1", "_acme-challenge.alias.example. CNAME target.example."} {
			if rr, _ := miekg.NewRR(text); rr.Header().Name == query.Question[0].Name {
				reply.Answer = append(reply.Answer, rr)
			}
		}
		packed, _ := reply.Pack()
		return [][]byte{packed}
	})
	s, err := NewSolver(t.Context(), &Challenge{Provider: provider, Resolvers: []string{resolver.Addr}, SkipAuthoritative: true}, weirtest.DialLocalCA)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// solve presents a record and removes it.
func solve(t *testing.T, s *Solver, domain string) error {
	cleanUp, err := s.Present(t.Context(), domain, "t.p")
	if err == nil {
		cleanUp()
	}
	return err
}

func writeFile(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func TestExecProvider(t *testing.T) {
	dir := t.TempDir()
	program := filepath.Join(dir, "change")
	if err := os.WriteFile(program, []byte("#!/bin/sh\n[ \"$2\" = _acme-challenge.bad. ] && echo no such zone && exit 3\necho \"$@\" >> "+dir+"/calls\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, mode := range []string{"RAW", ""} {
		if err := solve(t, newTestSolver(t, "exec", "EXEC_PATH", program, "EXEC_MODE", mode), "a.example"); err != nil {
			t.Fatal(err)
		}
	}
	const record = " _acme-challenge.a.example. " + testValue + "\n"
	want := "present -- a.example t t.p\ncleanup -- a.example t t.p\npresent" + record + "cleanup" + record
	if diff := cmp.Diff(want, readFile(t, filepath.Join(dir, "calls"))); diff != "" {
		t.Errorf("calls (-want +got):\n%s", diff)
	}
	if err := solve(t, newTestSolver(t, "exec"), "bad"); err == nil || !strings.Contains(err.Error(), "no such zone") {
		t.Errorf("a failure: %v", err)
	}
}

// A process that the program leaves behind does not hold up the order.
func TestExecProviderLeavesAProcess(t *testing.T) {
	// The process keeps the program's output open and reads a FIFO, until the test closes it after add has returned.
	program := filepath.Join(t.TempDir(), "change")
	if err := syscall.Mkfifo(program+".fifo", 0o600); err != nil {
		t.Fatal(err)
	}
	fifo, err := os.OpenFile(program+".fifo", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer fifo.Close()
	if err := os.WriteFile(program, []byte("#!/bin/sh\nexec 3<\"$0.fifo\"\nread line <&3 &\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := (execProvider{program: program, raw: true}).Present(t.Context(), "a", "t", "t.p"); err != nil {
		t.Error(err)
	}
}

// recorder is an HTTP server that notes requests.
func recorder(t *testing.T, answer string) (url string, requests func() []string) {
	t.Helper()
	var mu sync.Mutex
	var all []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body map[string]any
		if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
			t.Error(err)
		}
		text, _ := json.Marshal(body)
		user, password, _ := r.BasicAuth()
		mu.Lock()
		defer mu.Unlock()
		all = append(all, r.URL.Path+" "+user+password+r.Header.Get("X-Api-User")+r.Header.Get("X-Api-Key")+" "+string(text))
		if r.URL.Path == "/base/wrong/present" {
			http.Error(w, "no such zone", http.StatusNotFound)
			return
		}
		_, _ = w.Write([]byte(answer))
	}))
	t.Cleanup(server.Close)
	return server.URL, func() []string { mu.Lock(); defer mu.Unlock(); return slices.Clone(all) }
}

func TestHTTPReqProvider(t *testing.T) {
	url, requests := recorder(t, "")
	for _, mode := range []string{"", "RAW"} {
		s := newTestSolver(t, "httpreq", "HTTPREQ_ENDPOINT", url+"/base/", "HTTPREQ_MODE", mode, "HTTPREQ_USERNAME", "me", "HTTPREQ_PASSWORD", "secret")
		if err := solve(t, s, "a.example"); err != nil {
			t.Fatal(err)
		}
	}
	want := []string{
		`/base/present mesecret {"fqdn":"_acme-challenge.a.example.","value":"` + testValue + `"}`,
		`/base/cleanup mesecret {"fqdn":"_acme-challenge.a.example.","value":"` + testValue + `"}`,
		`/base/present mesecret {"domain":"a.example","keyAuth":"t.p","token":"t"}`,
		`/base/cleanup mesecret {"domain":"a.example","keyAuth":"t.p","token":"t"}`,
	}
	if diff := cmp.Diff(want, requests()); diff != "" {
		t.Errorf("requests (-want +got):\n%s", diff)
	}
	s := newTestSolver(t, "httpreq", "HTTPREQ_ENDPOINT", strings.Replace(url, "//", "//me:secret@", 1)+"/base/wrong")
	if err := solve(t, s, "a.example"); err == nil || !strings.Contains(err.Error(), "no such zone") || strings.Contains(err.Error(), "secret") {
		t.Errorf("a failure: %v", err)
	}
}

func TestACMEDNSProvider(t *testing.T) {
	url, requests := recorder(t, `{"fulldomain":"x.auth.example","subdomain":"x","username":"me","password":"secret","allowfrom":[]}`)
	file := filepath.Join(t.TempDir(), "accounts.json")
	s := newTestSolver(t, "acme-dns", "ACME_DNS_API_BASE", url, "ACME_DNS_STORAGE_PATH", file, "ACME_DNS_ALLOWLIST", "10.0.0.0/8, ::1/128")
	if err := solve(t, s, "a.example"); err == nil || !strings.Contains(err.Error(), "_acme-challenge.a.example. CNAME x.auth.example.") {
		t.Fatalf("the first time: %v", err)
	}
	if err := solve(t, s, "a.example"); err != nil {
		t.Fatal(err)
	}
	want := []string{`/register  {"allowfrom":["10.0.0.0/8","::1/128"]}`, `/update mesecret {"subdomain":"x","txt":"` + testValue + `"}`}
	if diff := cmp.Diff(want, requests()); diff != "" {
		t.Errorf("requests (-want +got):\n%s", diff)
	}
}

// Orders for several domains run at the same time, and each makes an account in the same file.
func TestACMEDNSKeepsAllAccounts(t *testing.T) {
	url, _ := recorder(t, `{"fulldomain":"x.auth.example","subdomain":"x","username":"me","password":"secret"}`)
	file := filepath.Join(t.TempDir(), "accounts.json")
	setenv(t, "ACME_DNS_API_BASE", url, "ACME_DNS_STORAGE_PATH", file)
	var running sync.WaitGroup
	for i := range 10 {
		domain := fmt.Sprintf("n%d.example", i)
		running.Go(func() {
			p, err := openACMEDNS(t.Context())
			if err != nil {
				t.Error(err)
				return
			}
			if err := p.Present(t.Context(), domain, "t", "t.p"); err == nil {
				t.Errorf("%s has an account already", domain)
			}
		})
	}
	running.Wait()
	if all, err := (&acmeDNS{file: file}).accounts(); err != nil || len(all) != 10 {
		t.Errorf("%d accounts of 10, %v", len(all), err)
	}
}

func TestEnvironment(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secret")
	writeFile(t, file, "from a file\n")
	writeFile(t, file+".windows", "\ufefffrom Windows\r\n")
	setenv(t, "A", "value", "B_FILE", file, "W_FILE", file+".windows", "C_FILE", file+".none")
	for name, want := range map[string]string{"A": "value", "B": "from a file", "W": "from Windows", "D": ""} {
		var e environment
		if got := e.get(name); got != want || e.err != nil {
			t.Errorf("%s: %q, %v", name, got, e.err)
		}
	}
	for name, want := range map[string]string{"C": "C_FILE", "D": "D is missing"} {
		var e environment
		e.require(name)
		if e.err == nil || !strings.Contains(e.err.Error(), want) {
			t.Errorf("%s: got the error %v, want %q", name, e.err, want)
		}
	}
}

func TestCNAMESupport(t *testing.T) {
	for disabled, want := range map[string]string{"": `"target.example."`, "true": `"_acme-challenge.alias.example."`} {
		url, requests := recorder(t, "")
		s := newTestSolver(t, "httpreq", "HTTPREQ_ENDPOINT", url, "LEGO_DISABLE_CNAME_SUPPORT", disabled)
		if err := solve(t, s, "alias.example"); err != nil || !strings.Contains(requests()[0], want) {
			t.Errorf("got %q, %v; want %s", requests(), err, want)
		}
	}
}

func TestRedirectsAreRefused(t *testing.T) {
	target, requests := recorder(t, "{}")
	api := httptest.NewServer(http.RedirectHandler(target, http.StatusTemporaryRedirect))
	defer api.Close()
	for provider, env := range map[string][]string{
		"httpreq":    {"HTTPREQ_ENDPOINT", api.URL},
		"acmedns":    {"ACME_DNS_API_BASE", api.URL, "ACME_DNS_STORAGE_PATH", t.TempDir() + "/accounts.json"},
		"cloudflare": {"CLOUDFLARE_BASE_URL", api.URL, "CLOUDFLARE_DNS_API_TOKEN", "secret"},
	} {
		if err := solve(t, newTestSolver(t, provider, env...), "a.example"); err == nil || len(requests()) > 0 {
			t.Fatalf("%s: the target got %q; error %v", provider, requests(), err)
		}
	}
	resp, err := http.Post(api.URL, "application/json", strings.NewReader("{}"))
	if err != nil {
		t.Fatalf("other users of the default transport are affected: %v", err)
	}
	resp.Body.Close()
}

// The lists of providers in the code and in the manual must agree.
func TestProviderLists(t *testing.T) {
	names := func(pattern, text string) (all []string) {
		for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
			all = append(all, match[1])
		}
		return slices.Sorted(slices.Values(all))
	}
	_, manual, _ := strings.Cut(readFile(t, "../../../docs/reference/dns-providers.md"), "## Providers in the default build")
	_, fullOnly, _ := strings.Cut(manual, "## Providers in the full build")
	all, large := slices.Sorted(maps.Keys(factories())), slices.Sorted(maps.Keys(largeProviders))
	got := [][]string{names("`(\\w+)`", manual), names("`(\\w+)`", fullOnly), names(`"(\w+)":`, readFile(t, "lego_full.go"))}
	if diff := cmp.Diff([][]string{all, large, large}, got); diff != "" {
		t.Errorf("the manual, its list for the full build, and lego_full.go (-want +got):\n%s", diff)
	}
	for name, want := range map[string]string{"fastdns": "weir-full", "no-such-name": "full build", "duckdsn": `"duckdns"`} {
		if hint, err := CheckProvider(name); err == nil || !strings.Contains(hint, want) {
			t.Errorf("%s: got %v, hint %q; want %s", name, err, hint, want)
		}
	}
}

func TestClosedProviders(t *testing.T) {
	for _, name := range []string{"dnsmint", "nexdns", "stackpath", "versio"} {
		if _, err := CheckProvider(name); err != nil {
			t.Errorf("a configuration with %s does not load: %v", name, err)
		}
		_, err := NewSolver(t.Context(), &Challenge{Provider: name, Resolvers: []string{"127.0.0.1:53"}}, weirtest.DialLocalCA)
		if want := "DNS provider " + name + ": the service has shut down"; err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestParseTSIGKey(t *testing.T) {
	name, options := parseTSIGKey("# from tsig-keygen\nkey \"weir.example\" {\n\talgorithm hmac-sha256;\n\tsecret \"c2VjcmV0\";\n};\n")
	if name != "weir.example" || options["algorithm"] != "hmac-sha256" || options["secret"] != "c2VjcmV0" {
		t.Errorf("%q %v", name, options)
	}
	if name, _ := parseTSIGKey("zone x {}"); name != "" {
		t.Errorf("found the key %q", name)
	}
}
