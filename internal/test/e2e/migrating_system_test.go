//go:build system

package e2e_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// translation is an example in the manual: a configuration of another program, and the same for weir.
type translation struct{ program, theirs, ours string }

func translations(t *testing.T) (all []translation) {
	t.Helper()
	text, err := os.ReadFile("../../../docs/reference/migration.md")
	if err != nil {
		t.Fatal(err)
	}
	fenced := regexp.MustCompile("(?ms)^```([a-z][^\n]*)\n(.*?)^```$")
	var last []string
	for _, block := range fenced.FindAllStringSubmatch(string(text), -1) {
		if block[1] == "yaml weir" && last != nil {
			all = append(all, translation{last[1], last[2], block[2]})
		}
		last = block
	}
	return all
}

// exampleServers starts what the examples name, and returns their configurations with its addresses.
type exampleServers struct{ replace *strings.Replacer }

func startExampleServers(t *testing.T) exampleServers {
	t.Helper()
	web := func(name string) string {
		return serveHTTP(t, func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprintf(w, "%s %s", name, r.URL.Path)
		})
	}
	db := weirtest.Serve(t, weirtest.Who("db"))
	return exampleServers{strings.NewReplacer("10.0.0.1:8080", web("shop"), "10.0.0.2:8080", web("api"), "10.0.0.3:5432", db.Addr)}
}

// at returns a configuration with a free address in place of the port that it listens on, 80 or 5432.
func (e exampleServers) at(t *testing.T, text string) (config, addr string) {
	t.Helper()
	addr = weirtest.FreeAddr(t)
	text = regexp.MustCompile(`(bind |listen |address: "):?(80|5432)\b`).ReplaceAllString(text, "${1}"+addr)
	return e.replace.Replace(text), addr
}

// answerTo describes the response to a request for a host and path. An empty one stands for a TCP client that waits for a greeting.
func answerTo(t *testing.T, client *http.Client, addr, request string) string {
	t.Helper()
	if request == "" {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		greeting := make([]byte, 3)
		_, err = io.ReadFull(conn, greeting)
		return fmt.Sprintf("%s %v", greeting, err)
	}
	host, path, _ := strings.Cut(request, "/")
	r, err := http.NewRequest("GET", "http://"+addr+"/"+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Host = host
	answer, err := client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	body, _ := io.ReadAll(answer.Body)
	if answer.StatusCode != 200 {
		body = nil
	}
	return fmt.Sprintf("%d %s %s", answer.StatusCode, answer.Header.Get("Location"), body)
}

// TestMigrating sends the same requests through the original of each example and through weir.
func TestMigrating(t *testing.T) {
	t.Parallel()
	servers, client := startExampleServers(t), browser(t)
	requests := map[string][]string{
		"haproxy":      {"a.test/", "a.test/api/x", "a.test/private/x", "a.test/apis"},
		"nginx http":   {"shop.example.com/", "shop.example.com/api/x", "shop.example.com/old", "shop.example.com/old/x", "other.test/"},
		"nginx stream": {""},
	}
	tried := 0
	for _, example := range translations(t) {
		theirs, addr := servers.at(t, example.theirs)
		switch example.program {
		case "haproxy":
			weirtest.HAProxy(t, theirs, addr)
		case "nginx http":
			weirtest.Nginx(t, weirtest.NginxOptions{HTTP: theirs, Listen: []string{addr}})
		case "nginx stream":
			weirtest.Nginx(t, weirtest.NginxOptions{Stream: theirs, Listen: []string{addr}})
		default:
			continue
		}
		ours, own := servers.at(t, example.ours)
		weirtest.Weir(t, ours)
		for _, request := range requests[example.program] {
			want, got := answerTo(t, client, addr, request), answerTo(t, client, own, request)
			if got != want {
				t.Errorf("%s: %q: weir answers %q, the original %q", example.program, request, got, want)
			}
			tried++
		}
	}
	if tried != 10 {
		t.Errorf("%d requests were compared", tried)
	}
}
