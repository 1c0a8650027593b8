package dns

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// env returns an environment.
func env(pairs ...string) environment {
	return func(name string) string {
		for i := 0; i < len(pairs); i += 2 {
			if pairs[i] == name {
				return pairs[i+1]
			}
		}
		return ""
	}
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
	if err := os.WriteFile(program, []byte("#!/bin/sh\n[ \"$2\" = bad. ] && echo no such zone && exit 3\necho \"$@\" >> "+dir+"/calls\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	r := txtRecord{name: "_acme-challenge.a.example.", value: "-v", domain: "a.example", token: "t", keyAuth: "t.p"}
	for _, mode := range []string{"", "RAW"} {
		p, err := openExec(env("EXEC_PATH", program, "EXEC_MODE", mode), nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := p.add(t.Context(), r); err != nil {
			t.Fatal(err)
		}
		if err := p.remove(t.Context(), r); err != nil {
			t.Fatal(err)
		}
	}
	want := "present _acme-challenge.a.example. -v\ncleanup _acme-challenge.a.example. -v\npresent -- a.example t t.p\ncleanup -- a.example t t.p\n"
	if diff := cmp.Diff(want, readFile(t, filepath.Join(dir, "calls"))); diff != "" {
		t.Errorf("calls (-want +got):\n%s", diff)
	}
	if err := (execProvider{program: program}).add(t.Context(), txtRecord{name: "bad."}); err == nil || !strings.Contains(err.Error(), "no such zone") {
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
	if err := (execProvider{program: program}).add(t.Context(), txtRecord{name: "a."}); err != nil {
		t.Error(err)
	}
}

// recorder is an HTTP server that notes requests.
func recorder(t *testing.T, answer string) (url string, requests func() []string) {
	t.Helper()
	var mu sync.Mutex
	var all []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body map[string]string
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

func localClient() *dnsClient { return &dnsClient{net: Network{Dial: weirtest.DialLocalCA}} }

func TestHTTPReqProvider(t *testing.T) {
	url, requests := recorder(t, "")
	r := txtRecord{name: "_acme-challenge.a.example.", value: "v", domain: "a.example", token: "t", keyAuth: "t.p"}
	for _, mode := range []string{"", "RAW"} {
		p, err := openHTTPReq(env("HTTPREQ_ENDPOINT", url+"/base/", "HTTPREQ_MODE", mode, "HTTPREQ_USERNAME", "me", "HTTPREQ_PASSWORD", "secret"), localClient())
		if err != nil {
			t.Fatal(err)
		}
		if err := p.add(t.Context(), r); err != nil {
			t.Fatal(err)
		}
		if err := p.remove(t.Context(), r); err != nil {
			t.Fatal(err)
		}
	}
	want := []string{
		`/base/present mesecret {"fqdn":"_acme-challenge.a.example.","value":"v"}`,
		`/base/cleanup mesecret {"fqdn":"_acme-challenge.a.example.","value":"v"}`,
		`/base/present mesecret {"domain":"a.example","keyAuth":"t.p","token":"t"}`,
		`/base/cleanup mesecret {"domain":"a.example","keyAuth":"t.p","token":"t"}`,
	}
	if diff := cmp.Diff(want, requests()); diff != "" {
		t.Errorf("requests (-want +got):\n%s", diff)
	}
	p, err := openHTTPReq(env("HTTPREQ_ENDPOINT", strings.Replace(url, "//", "//me:secret@", 1)+"/base/wrong"), localClient())
	if err != nil {
		t.Fatal(err)
	}
	if err := p.add(t.Context(), r); err == nil || !strings.Contains(err.Error(), "no such zone") || strings.Contains(err.Error(), "secret") {
		t.Errorf("a failure: %v", err)
	}
}

func TestACMEDNSProvider(t *testing.T) {
	url, requests := recorder(t, `{"fulldomain":"x.auth.example","subdomain":"x","username":"me","password":"secret","allowfrom":[]}`)
	file := filepath.Join(t.TempDir(), "accounts.json")
	p, err := openACMEDNS(env("ACME_DNS_API_BASE", url, "ACME_DNS_STORAGE_PATH", file), localClient())
	if err != nil {
		t.Fatal(err)
	}
	r := txtRecord{domain: "a.example", value: "v"}
	if err := p.add(t.Context(), r); err == nil || !strings.Contains(err.Error(), "_acme-challenge.a.example. CNAME x.auth.example.") {
		t.Fatalf("the first time: %v", err)
	}
	if err := p.add(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	want := []string{"/register  {}", `/update mesecret {"subdomain":"x","txt":"v"}`}
	if diff := cmp.Diff(want, requests()); diff != "" {
		t.Errorf("requests (-want +got):\n%s", diff)
	}
}

// Orders for several domains run at the same time, and each makes an account in the same file.
func TestACMEDNSKeepsAllAccounts(t *testing.T) {
	url, _ := recorder(t, `{"fulldomain":"x.auth.example","subdomain":"x","username":"me","password":"secret"}`)
	file := filepath.Join(t.TempDir(), "accounts.json")
	var running sync.WaitGroup
	for i := range 10 {
		domain := fmt.Sprintf("n%d.example", i)
		running.Go(func() {
			p, err := openACMEDNS(env("ACME_DNS_API_BASE", url, "ACME_DNS_STORAGE_PATH", file), localClient())
			if err != nil {
				t.Error(err)
				return
			}
			if err := p.add(t.Context(), txtRecord{domain: domain}); err == nil {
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
	e := env("A", "value", "B_FILE", file, "W_FILE", file+".windows", "C_FILE", file+".none", "T", "90")
	for name, want := range map[string]string{"A": "value", "B": "from a file", "W": "from Windows", "D": ""} {
		if got, err := e.get(name); got != want || err != nil {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	if _, err := e.require("C"); err == nil {
		t.Error("a file that is missing is no error")
	}
	if _, err := e.require("A", "D"); err == nil || !strings.Contains(err.Error(), "D is missing") {
		t.Errorf("a variable that is missing: %v", err)
	}
	if got := e.seconds("T", 0); got != 90*time.Second {
		t.Errorf("90 seconds: %s", got)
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
