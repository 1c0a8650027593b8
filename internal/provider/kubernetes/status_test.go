//go:build !slim

package kubernetes

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

const leasePath = "/apis/coordination.k8s.io/v1/namespaces/default/leases/weir-gateway"

// TestStatuses checks that the writer that holds the lease writes, not over what others have changed, and that it frees the lease when it ends.
func TestStatuses(t *testing.T) {
	k, c := server(t)
	c.releaseTimeout = time.Minute
	kind := widgets(false)
	k.Apply(manifest("one", "red"))
	var newest *Snapshot
	follow(t, c, kind)("the list", func(s *Snapshot) bool { newest = s; return shows(kind, "one=red")(s) })

	first, end := context.WithCancel(t.Context())
	leader, ended := NewStatusWriter(c, "weir-gateway"), make(chan struct{})
	go func() { defer close(ended); leader.Run(first) }()
	status := func() any { return k.Object(colours + "one")["status"] }
	leader.Set([]Status{newest.NewStatus(kind, Objects[*widget](newest, kind)[0], map[string]any{"shade": "dark"})})
	weirtest.Eventually(t, time.Minute, func() bool { return status() != nil }, "the leader writes")

	// The object has changed since, so this is out of date.
	leader.Set([]Status{newest.NewStatus(kind, Objects[*widget](newest, kind)[0], map[string]any{"shade": "old"})})
	weirtest.Eventually(t, time.Minute, func() bool { return k.Asked("PATCH") == 2 }, "it tries")
	end()
	<-ended
	if got := status().(map[string]any)["shade"]; got != "dark" || leader.Err() != nil {
		t.Errorf("the status is %v, the error %v", got, leader.Err())
	}
	checkFree(t, k)
}

// checkFree checks that nobody holds the lease, which there is.
func checkFree(t *testing.T, k *weirtest.Kubernetes) {
	t.Helper()
	if holder := k.Object(leasePath)["spec"].(map[string]any)["holderIdentity"]; holder != "" {
		t.Errorf("the lease is still held by %v", holder)
	}
}

// TestEndDuringARequest checks that a writer that ends before an answer arrives has not failed, and frees the lease all the same.
func TestEndDuringARequest(t *testing.T) {
	for _, method := range []string{http.MethodPost, http.MethodPatch} { // it creates the lease, it writes a status
		t.Run(method, func(t *testing.T) {
			k, _ := server(t)
			k.Apply(manifest("one", "red"))
			ctx, end := context.WithCancel(t.Context())
			slow := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method != method {
					k.ServeHTTP(w, r)
					return
				}
				k.ServeHTTP(httptest.NewRecorder(), r)
				end()
				<-r.Context().Done()
			}))
			defer slow.Close()
			c := New(new(Config).Override(slow.URL, "", ""))
			c.releaseTimeout = time.Minute
			w := NewStatusWriter(c, "weir-gateway")
			one := new(widget)
			one.Metadata = Metadata{Namespace: "a", Name: "one"}
			w.Set([]Status{{widgets(false), "v1", one, map[string]any{"shade": "dark"}}})
			w.Run(ctx)
			if err := w.Err(); err != nil {
				t.Error(err)
			}
			checkFree(t, k)
		})
	}
}

// TestLease checks who gets a lease at which time.
func TestLease(t *testing.T) {
	k, c := server(t)
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	named := func(name string) *candidate {
		return &candidate{client: c, path: "/apis/coordination.k8s.io/v1/namespaces/default/leases", name: "weir-gateway", holder: name}
	}
	a, b := named("a"), named("b")
	step := func(who *candidate, want bool) {
		t.Helper()
		if leads, err := who.renew(t.Context(), now); leads != want || err != nil {
			t.Errorf("%s leads: %v, %v", who.holder, leads, err)
		}
	}
	step(a, true)
	step(b, false)
	now = now.Add(leaseTime)
	step(a, true)
	step(b, false)
	now = now.Add(leaseTime + time.Second)
	step(b, true) // it has seen the same lease for that long
	step(a, false)
	b.release()
	step(a, true)
	k.Refuse("leases", 403)
	if leads, err := a.renew(t.Context(), now); leads || codeOf(err) != 403 {
		t.Errorf("without the right to read leases: %v, %v", leads, err)
	}
}

func TestRejectedStatusDelaysNoOther(t *testing.T) {
	for _, code := range []int{400, 403, 413, 422, 500} {
		t.Run(http.StatusText(code), func(t *testing.T) { testRejectedStatus(t, code) })
	}
}

func testRejectedStatus(t *testing.T, code int) {
	k, c := server(t)
	kind := widgets(false)
	k.Apply(manifest("one", "red"))
	k.Apply(manifest("two", "red"))
	var s *Snapshot
	follow(t, c, kind)("the list", func(next *Snapshot) bool { s = next; return len(Objects[*widget](s, kind)) == 2 })
	w := NewStatusWriter(c, "weir-gateway")
	w.leads = true
	write := func(now time.Time) {
		t.Helper()
		var all []Status
		for _, o := range Objects[*widget](s, kind) {
			all = append(all, s.NewStatus(kind, o, map[string]any{"shade": "dark"}))
		}
		w.Set(all)
		if err := w.write(t.Context(), now); err != nil {
			t.Fatal(err)
		}
	}
	k.Refuse("/one/status", code)
	began := time.Now()
	write(began)
	write(began)
	if k.Object(colours + "two")["status"] == nil || k.Asked("PATCH") != 2 || w.Err() == nil {
		t.Errorf("after %d requests, the error is %v, and the other object is %v", k.Asked("PATCH"), w.Err(),
			k.Object(colours+"two"))
	}
	k.Refuse("/one/status", 0)
	write(began.Add(writeRetry))
	if k.Object(colours + "one")["status"] == nil || w.Err() != nil {
		t.Errorf("the rejected status is not retried: %v", w.Err())
	}
}
