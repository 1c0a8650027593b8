package admin

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// someConnections is a source of n connections that records what it was asked for.
type someConnections struct {
	n      int
	asked  string
	closed CloseConnections
}

func (s *someConnections) live() Live {
	return Live{
		Connections: func(f ConnectionFilter, byAge bool, limit int) (list []Connection, matching int, err error) {
			s.asked = fmt.Sprintf("%+v %v %d", f, byAge, limit)
			for i := range min(s.n, limit) {
				list = append(list, Connection{ID: fmt.Sprint(i)})
			}
			return list, s.n, nil
		},
		CloseConnections: func(c CloseConnections) (int, error) {
			s.closed = c
			return 3, nil
		},
	}
}

func TestConnectionPages(t *testing.T) {
	for _, tt := range []struct {
		query                    string
		n, code                  int
		first, total, next, says string
	}{
		{"", 250, 200, "0", "250", "2", ""},
		{"?page=3", 250, 200, "200", "250", "", ""},
		{"?page=4", 250, 200, "", "250", "", ""},
		{"?per_page=1000", 5000, 200, "0", "5000", "", ""},
		{"?per_page=500&page=2", 5000, 200, "500", "5000", "", ""},
		{"?per_page=500&page=3", 5000, 400, "", "", "", "filter more"},
		{"?sort=size", 1, 400, "", "", "", "bytes, age"},
		{"?client=10.0.0.0/33", 1, 400, "", "", "", "10.0.0.0/8"},
		{"?min_age=-1", 1, 400, "", "", "", "seconds"},
		{"?min_age=NaN", 1, 400, "", "", "", "seconds"},
		{"?min_age=x", 1, 400, "", "", "", "seconds"},
		{"?protocol=x", 1, 400, "", "", "", "tcp, udp, http"},
	} {
		source := &someConnections{n: tt.n}
		rec := call(t, New(Options{Weir: &fixed{}, Live: source.live()}), "GET", "/api/v1/connections"+tt.query, "")
		if rec.Code != tt.code || !strings.Contains(rec.Body.String(), tt.says) {
			t.Errorf("%s: status %d: %s", tt.query, rec.Code, rec.Body)
			continue
		}
		if got := rec.Header().Get("X-Total-Count") + " " + rec.Header().Get("X-Next-Page"); got != tt.total+" "+tt.next {
			t.Errorf("%s: total and next page are %q", tt.query, got)
		}
		if tt.first != "" && !strings.HasPrefix(strings.Join(strings.Fields(rec.Body.String()), ""), `[{"id":"`+tt.first+`"`) {
			t.Errorf("%s: does not begin with %s: %.100s", tt.query, tt.first, rec.Body)
		}
	}
}

func TestCloseConnections(t *testing.T) {
	for _, tt := range []struct {
		body string
		code int
		want CloseConnections
	}{
		{`{}`, 400, CloseConnections{}},
		{`{"by": "alice"}`, 400, CloseConnections{}},
		{`{"ids": []}`, 400, CloseConnections{}},
		{`{"clients": "10.0.0.1"}`, 400, CloseConnections{}},
		{`{"client": "nobody"}`, 400, CloseConnections{}},
		{`{"client": "10.0.0.1", "by": "\u001b"}`, 400, CloseConnections{}},
		{`{"all": true}`, 200, CloseConnections{All: true}},
		{`{"ids": ["t0-1"], "by": "alice"}`, 200, CloseConnections{ConnectionFilter: ConnectionFilter{IDs: []string{"t0-1"}}, By: "alice"}},
		{`{"service": "shop", "minAge": 60}`, 200, CloseConnections{ConnectionFilter: ConnectionFilter{Service: "shop", MinAge: 60}}},
	} {
		source := new(someConnections)
		rec := call(t, New(Options{Weir: &fixed{}, Live: source.live()}), "POST", "/api/v1/connections/close", tt.body)
		if rec.Code != tt.code {
			t.Errorf("%s: status %d: %s", tt.body, rec.Code, rec.Body)
		}
		if diff := cmp.Diff(tt.want, source.closed); diff != "" {
			t.Errorf("%s: closed (-want +got):\n%s", tt.body, diff)
		}
	}
}

func TestClientOfConnections(t *testing.T) {
	source := &someConnections{n: 12}
	c := newClient(t, serve(t, "127.0.0.1:0", Options{Weir: &fixed{}, Live: source.live()}).Addr().String())
	list, matching, err := c.Connections(t.Context(), ConnectionFilter{Client: "10.0.0.0/8", IDs: []string{"a b", "c"}, MinAge: 0.5}, "age", 5)
	if err != nil || len(list) != 5 || matching != 12 {
		t.Fatalf("%d of %d, %v", len(list), matching, err)
	}
	if want := "{IDs:[a b c] Kind: Client:10.0.0.0/8 Service: Protocol: Backend: Entrypoint: MinAge:0.5 SourcePort:0} true 5"; source.asked != want {
		t.Errorf("asked for %s, want %s", source.asked, want)
	}
	if done, err := c.CloseConnections(t.Context(), CloseConnections{All: true}); err != nil || done.Closed != 3 {
		t.Errorf("%+v, %v", done, err)
	}
}

func someClients() []ClientTraffic {
	return []ClientTraffic{{Client: "192.0.2.1", Active: 12, Connections: 0.25, Requests: 40, BytesIn: 1e3, BytesOut: 1e6}}
}

func listed() []Connection {
	return []Connection{
		{ID: "t0-1kq3v", Kind: "connection", Protocol: "tcp", Client: "192.0.2.1:4", Entrypoint: "web", Service: "shop", Backend: "10.0.0.7:80",
			ServerName: "\x1b[2J<b>" + strings.Repeat("x", 200), State: "relaying", Started: time.Unix(0, 0), Seconds: 81.2, BytesIn: 100, BytesOut: 1 << 20},
		{ID: "u1-9", Kind: "flow", Protocol: "udp", Client: "[2001:db8::1]:5", Entrypoint: "dns", State: "relaying"},
	}
}
