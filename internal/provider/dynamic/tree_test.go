package dynamic

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestEncode(t *testing.T) {
	type m = map[string]any
	for _, tt := range []struct {
		name        string
		value, want any
	}{
		{"empty fields are omitted", &Router{Middlewares: []string{}}, m{}},
		{"scalars become strings", Router{Priority: -3, Rule: "r"}, m{"priority": "-3", "rule": "r"}},
		{"a pointer to an empty struct is kept", Router{TLS: &RouterTLS{}}, m{"tls": m{}}},
		{"a pointer to zero is kept", Server{Weight: new(0)}, m{"weight": "0"}},
		{"a pointer to false is kept", RouterTLS{Passthrough: new(false)}, m{"passthrough": "false"}},
		{"always keeps an empty list", Auth{}, m{"users": []any{}}},
		{"an empty header value is kept", Headers{AddRequestHeaders: map[string]string{"A": ""}},
			m{"addRequestHeaders": m{"A": ""}}},
		{"fields override inline keys", Server{URL: "a", Extra: Tree{"url": "b", "weight": "2", "unknown": ""}},
			m{"url": "a", "weight": "2", "unknown": ""}},
		{"the name of a transport wins", LoadBalancer{Transport: &Transport{}, TransportName: "t"},
			m{"servers": []any{}, "serversTransport": "t"}},
		{"JSON", Tree{"a": nil, "b": []any{nil, 1e9, true}, "c": Tree{"d": KeyPair{CertFile: "e"}}},
			m{"b": []any{"", "1000000000", "true"}, "c": m{"d": m{"certFile": "e"}}}},
		{"a nil tree", Tree(nil), m{}},
	} {
		if diff := cmp.Diff(tt.want, Encode(tt.value)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}

func TestTakeKeepsValuesOfOtherTypes(t *testing.T) {
	tree := Tree{"secret": "a", "secretNames": "b"}
	if got := Take[string](tree, "secret"); got != "a" {
		t.Errorf("got %q, want a", got)
	}
	if got := Take[[]any](tree, "secretNames"); got != nil {
		t.Errorf("got %v for a string, want nil", got)
	}
	if diff := cmp.Diff(Tree{"secretNames": "b"}, tree); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
