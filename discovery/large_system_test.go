//go:build system

package discovery

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

const largeSet = 500

// expectExact checks that one refresh finds all targets, and that one more, of at most limit queries, finds a removal.
func expectExact(t *testing.T, addr, name string, limit uint64, removeOne func()) {
	t.Helper()
	r := resolver(t, uncached, addr)
	refresh := stepped(t, r, func(o *SRVOptions) { o.Name = name })
	if u := settled(t, refresh); len(u.Endpoints) != largeSet {
		t.Fatalf("got %d endpoints, want %d; status %+v", len(u.Endpoints), largeSet, u.Status)
	}
	removeOne()
	before, began := r.Servers()[0].Queries, time.Now()
	u := refresh()
	queries := r.Servers()[0].Queries - before
	t.Logf("%d queries in %v", queries, time.Since(began))
	if len(u.Endpoints) != largeSet-1 || queries > limit {
		t.Errorf("after a removal: %d endpoints from %d queries; status %+v", len(u.Endpoints), queries, u.Status)
	}
}

func largeZone(n int) weirtest.DNSZone {
	return weirtest.DNSZone{Origin: "example.test", Records: strings.Join(manyRecords(n), "\n")}
}

func TestLargeSetFromBIND(t *testing.T) {
	s := weirtest.BIND(t, largeZone(largeSet))
	// BIND adds no addresses to a large response, and the test caches none.
	expectExact(t, s.Addr, testName, largeSet+10, func() {
		weirtest.NSUpdate(t, s.Addr, "update delete "+testName+" SRV 0 1 5432 h0000.example.test.")
	})
}

func TestLargeSetFromCoreDNS(t *testing.T) {
	s, replace := weirtest.CoreDNS(t, largeZone(largeSet))
	expectExact(t, s.Addr, testName, 10, func() { replace(largeZone(largeSet - 1).Records) })
}

func TestLargeSetFromConsul(t *testing.T) {
	s, api := weirtest.ConsulDNS(t)
	put := func(path, body string) {
		request, err := http.NewRequest(http.MethodPut, api+"/v1/catalog/"+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if response.StatusCode != http.StatusOK {
			t.Fatalf("%s: %s", path, response.Status)
		}
	}
	weirtest.Eventually(t, testTimeout, func() bool { return strings.Contains(s.Dig("consul.service.consul"), "127.") }, "Consul has a leader")
	for i := range largeSet {
		put("register", fmt.Sprintf(`{"Node": "n%d", "Address": "10.0.%d.%d", "Service": {"Service": "db", "Port": 1}}`, i, i/250, i%250+1))
	}
	expectExact(t, s.Addr, "db.service.consul", 10, func() { put("deregister", `{"Node": "n0"}`) })
}
