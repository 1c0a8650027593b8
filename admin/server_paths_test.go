package admin

import (
	"context"
	"encoding/json"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
)

func TestReadersSeeNoPaths(t *testing.T) {
	const path = `/reset/"SECRET"\`
	cause := `Get "http://auth.test/reset/SECRET?to=SECRET": HTTP/1.1 is broken at /SECRET`
	record, err := json.Marshal(map[string]string{"RequestPath": path, "Cause": cause, "RouterName": "shop"})
	if err != nil {
		t.Fatal(err)
	}
	open := []Connection{{Service: "shop", Path: path}}
	var s *Server
	s = New(Options{Weir: &fixed{state: busy()}, Live: Live{
		Failures:    func() []Failure { return []Failure{{Service: "shop", Path: path, Cause: cause, Record: record}} },
		Connections: func(ConnectionFilter, bool, int) ([]Connection, int, error) { return open, 1, nil },
		ConnectionsByNode: func(context.Context, ConnectionQuery) (ConnectionReport, error) {
			return ConnectionReport{Connections: open}, nil
		},
		ViewOf: func(ctx context.Context, _, target string) (View, error) { return s.ServeView(ctx, target), nil },
	}})
	targets := []string{"/api/v1/errors", "/api/v1/%65rrors?page=1", "/api/v1/connections", "/api/v1/connections/nodes?list=all"}
	for _, target := range targets {
		targets = append(targets, remotePath+"?node=lb2&path="+url.QueryEscape(target))
	}
	for _, target := range targets {
		for _, restricted := range []bool{true, false} {
			s.SetAccess(Access{RestrictOthers: restricted, Tokens: threeTokens().Tokens})
			check := func(who string, w *httptest.ResponseRecorder, hidden bool) {
				body := w.Body.String()
				if !json.Valid(w.Body.Bytes()) || !strings.Contains(body, "shop") || strings.Contains(body, "SECRET") == hidden {
					t.Errorf("%s asks for %s, restricted %t: %s", who, target, restricted, body)
				}
				if strings.Contains(body, "cause") && !strings.Contains(body, "HTTP/1.1 is broken") {
					t.Errorf("%s does not see the cause: %s", who, body)
				}
			}
			routed := func(by string) *httptest.ResponseRecorder {
				w := httptest.NewRecorder()
				s.ServeRouted(w, httptest.NewRequest("GET", target, nil), Routed{Serves: "all"}, by)
				return w
			}
			check("root", askAs(t, s, knownOwner(true), "GET", target), false)
			check("another user", askAs(t, s, knownOwner(false), "GET", target), restricted)
			check("a token", askAs(t, s, knownOwner(false), "GET", target, bearer(viewToken)...), false)
			check("a router's client", routed(""), restricted)
			check("a router's user", routed("alice"), false)
		}
	}
}
